package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// rules are the ACLs or the quotas of both clusters, by their description.
type rules[R comparable] struct{ source, here map[string]R }

// missing describes the rules that this cluster lacks, or has with another value.
func (r rules[R]) missing() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.source)), func(name string) bool {
		have, ok := r.here[name]
		return ok && have == r.source[name]
	})
}

// extra describes the rules that only this cluster has.
func (r rules[R]) extra() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.here)), func(name string) bool { _, ok := r.source[name]; return ok })
}

// ruleKind is how to list and change rules. add and remove return how many they have changed.
type ruleKind[R comparable] struct {
	name        string
	list        func(context.Context) (rules[R], error)
	add, remove func(context.Context, []R) (int, error)
}

// follow adds the rules of the source, and deletes those that an import has added and the source no longer has. The ledger has a rule
// before the cluster does, so no interruption leaves one without an owner.
func (k ruleKind[R]) follow(ctx context.Context, i *Importer) error {
	entries, ledgerErr := i.ledger.load(ctx) // first, so that the listing is newer than what another process has entered
	r, err := k.list(ctx)
	if err != nil || len(r.source)+len(r.here)+len(entries) == 0 {
		return err
	}
	prefix := fmt.Sprintf("%s/1 %s ", k.name, i.sourceCluster)
	var missing, revoked []R
	owned, released := map[string]string{}, map[string]string{}
	for _, name := range r.missing() {
		missing, owned[prefix+name] = append(missing, r.source[name]), "created"
	}
	for key := range entries {
		name, ours := strings.CutPrefix(key, prefix)
		if _, stays := r.source[name]; !ours || stays {
			continue
		}
		released[key] = ""
		if rule, exists := r.here[name]; exists {
			revoked = append(revoked, rule)
		}
	}
	if ledgerErr == nil {
		ledgerErr = i.ledger.store(ctx, owned)
	}
	if isDenial(ledgerErr) {
		i.sayOnce("%v, so %s that the source revokes stay here; --dry-run lists them", ledgerErr, k.name)
	} else if ledgerErr != nil {
		return ledgerErr
	}
	// Adding comes first: a DENY that is replaced by another one never lapses.
	added := k.change(ctx, i, k.add, missing, "copied %s: %d")
	if err := k.change(ctx, i, k.remove, revoked, "deleted %s that the source no longer has: %d"); err != nil {
		return errors.Join(added, err)
	}
	return errors.Join(added, i.ledger.store(ctx, released))
}

// rulesPerRequest keeps requests within the limits of the controller.
const rulesPerRequest = 500

func (k ruleKind[R]) change(ctx context.Context, i *Importer, apply func(context.Context, []R) (int, error), all []R, news string) error {
	changed := 0
	var failed error
	for some := range slices.Chunk(all, rulesPerRequest) {
		n, err := apply(ctx, some)
		changed, failed = changed+n, errors.Join(failed, err)
	}
	if changed > 0 {
		i.Say(fmt.Sprintf(news, k.name, changed))
	}
	return failed
}
