package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
)

// rules are the ACLs, the quotas or the users of both clusters, by their description.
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
	// keepsOwn leaves a rule alone that this cluster has had with another value.
	keepsOwn bool
	// denies reports whether a rule takes away what others give. It is nil if none does.
	denies func(R) bool
}

// rulePrefix begins the keys of the ledger for the rules of a kind that come from a cluster.
func rulePrefix(kind, cluster string) string { return fmt.Sprintf("%s/1 %s ", kind, cluster) }

// The values of the ledger's entries for rules.
const (
	copiedHere = "created"
	// handedOver marks a rule that came from a cluster which now follows this one. That cluster's link owns it there, so it takes over what
	// was revoked or changed here since a failover.
	handedOver = "handed over"
)

// follow adds the rules of the source, and deletes those that an import has added and the source no longer has. The ledger has a rule
// before the cluster does, so no interruption leaves one without an owner. A link also owns the rules that both clusters had before,
// since after a switchover it must revoke them. It leaves alone those that the source has copied from here: a rule that is revoked here
// would come back.
func (k ruleKind[R]) follow(ctx context.Context, i *Importer) error {
	entries, ledgerErr := i.ledger.load(ctx) // first, so that the listing is newer than what another process has entered
	r, theirs, err := k.listWithOrigins(ctx, i)
	if err != nil || len(r.source)+len(r.here)+len(entries) == 0 {
		return err
	}
	prefix := rulePrefix(k.name, i.sourceCluster)
	follows := func(name string) bool {
		have, exists := r.here[name]
		return theirs[name] != copiedHere &&
			(!k.keepsOwn || !exists || have == r.source[name] || entries[prefix+name] != "" || theirs[name] == handedOver)
	}
	var missing, revoked []R
	owned, released := map[string]string{}, map[string]string{}
	for _, name := range r.missing() {
		if follows(name) {
			missing, owned[prefix+name] = append(missing, r.source[name]), copiedHere
		}
	}
	for name := range r.source {
		if i.Link != nil && entries[prefix+name] != copiedHere && follows(name) {
			owned[prefix+name] = copiedHere
		}
	}
	for key := range entries {
		name, ours := strings.CutPrefix(key, prefix)
		if _, stays := r.source[name]; ours && !stays {
			released[key] = ""
		}
	}
	for _, name := range r.extra() {
		if entries[prefix+name] != "" || theirs[name] == handedOver {
			revoked = append(revoked, r.here[name])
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
	gone, err := k.replace(ctx, i, missing, revoked)
	if !gone {
		return err
	}
	return errors.Join(err, i.ledger.store(ctx, released))
}

// replace adds and deletes rules, and reports whether the revoked ones are gone. Adding comes first: a DENY that is replaced by another
// one never lapses. No ALLOW is here without the DENYs that restrict it.
func (k ruleKind[R]) replace(ctx context.Context, i *Importer, missing, revoked []R) (gone bool, _ error) {
	denials, others := k.split(missing)
	hasDenials, added := k.change(ctx, i, k.add, denials, others, "copied %s: %d")
	denials, others = k.split(revoked)
	if !hasDenials {
		denials = nil
	}
	_, removed := k.change(ctx, i, k.remove, others, denials, "deleted %s that the source no longer has: %d")
	return hasDenials && removed == nil, errors.Join(added, removed)
}

func (k ruleKind[R]) split(all []R) (denials, others []R) {
	for _, rule := range all {
		if k.denies != nil && k.denies(rule) {
			denials = append(denials, rule)
		} else {
			others = append(others, rule)
		}
	}
	return denials, others
}

// listWithOrigins also returns the entries that the source's ledger has for rules from this cluster, by their names. A link there may add
// or delete one during the listing, so it is read before and after that.
func (k ruleKind[R]) listWithOrigins(ctx context.Context, i *Importer) (r rules[R], theirs map[string]string, err error) {
	theirs = map[string]string{}
	read := func() error {
		if i.Link == nil || !i.sourceHasLinks.Load() {
			return nil
		}
		entries, err := i.sourceLedger.load(ctx)
		for key, value := range entries {
			if name, ours := strings.CutPrefix(key, rulePrefix(k.name, i.targetCluster)); ours && theirs[name] != copiedHere {
				theirs[name] = value
			}
		}
		return err
	}
	if err = read(); err == nil {
		r, err = k.list(ctx)
	}
	if err == nil {
		err = read()
	}
	if err == nil {
		err = i.confirm(ctx)
	}
	return r, theirs, err
}

// ReleaseRules ends the ownership of this cluster's links for the ACLs, quotas and users that come from a cluster. They stay, whatever that
// cluster revokes. reversed is set if it follows this one now.
func ReleaseRules(ctx context.Context, c clock.Clock, target *kgo.Client, timeout time.Duration, sourceCluster string,
	reversed bool) error {
	l := &ledger{topic: linkLedger, cluster: &cluster{name: "this cluster", isOwn: true, timeout: timeout, clock: c}, client: target}
	entries, err := l.load(ctx)
	released := map[string]string{}
	for key := range entries {
		for _, kind := range []string{aclKind, quotaKind, userKind} {
			if strings.HasPrefix(key, rulePrefix(kind, sourceCluster)) {
				released[key] = map[bool]string{true: handedOver}[reversed]
			}
		}
	}
	return errors.Join(err, l.store(ctx, released))
}

// The names of the kinds are part of the ledger's keys.
const aclKind, quotaKind, userKind = "ACLs", "quotas", "users"

// rulesPerRequest keeps requests within the limits of the controller.
const rulesPerRequest = 500

// change applies the first rules, and if that has succeeded, the second ones. A rule that is invalid here holds up nothing, since it
// would do so for good.
func (k ruleKind[R]) change(ctx context.Context, i *Importer, apply func(context.Context, []R) (int, error), first, second []R, news string,
) (firstDone bool, failed error) {
	changed := 0
	applyAll := func(all []R) bool {
		done := true
		for some := range slices.Chunk(all, rulesPerRequest) {
			n, err := apply(ctx, some)
			changed, failed = changed+n, errors.Join(failed, err)
			done = done && (err == nil || errors.Is(err, kerr.InvalidRequest))
		}
		return done
	}
	firstDone = applyAll(first)
	if firstDone {
		applyAll(second)
	}
	if changed > 0 {
		i.Say(fmt.Sprintf(news, k.name, changed))
	}
	return firstDone, failed
}
