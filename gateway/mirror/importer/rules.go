package importer

import (
	"context"
	"crypto/sha256"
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

// rules are the ACLs, the quotas, the users or the group configs of both clusters, by their description.
type rules[R comparable] struct {
	source, here map[string]R
	// covers reports whether a rule would be listed if it existed. It is nil if all would.
	covers func(name string) bool
	// leads reports whether the source's value counts even if one of its links has copied the rule from here. It may be nil.
	leads func(name string) bool
	// claims are the changes of the ledger that record which rules no longer follow the source.
	claims map[string]string
}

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
	// version returns what changes with the value of a rule, and reveals no secret. It is nil if rules have no value.
	version func(R) string
	// modest is set if a link does not own the rules that both clusters had before, and so can do without the source's ledger.
	modest bool
}

func (k ruleKind[R]) versionOf(rule R) string {
	if k.version == nil {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(k.version(rule))))
}

// rulePrefix begins the keys of the ledger for the rules of a kind that come from a cluster.
func rulePrefix(kind, cluster string) string { return fmt.Sprintf("%s/1 %s ", kind, cluster) }

// The values of the ledger's entries for rules.
const (
	copiedHere = "created"
	// handedOver marks a rule that came from a cluster which now follows this one. That cluster's link owns it there, so it takes over what
	// was revoked or changed here since a failover.
	handedOver = "handed over"
	// outdated, followed by a version, marks a rule that this cluster has revoked or changed since the source got it (failback.go).
	outdated = "outdated "
)

// versionSuffix follows the name of a kind in the keys whose values are the versions that a link has last copied.
const versionSuffix = " copied"

// follow adds the rules of the source, and deletes those that an import has added and the source no longer has. The ledger has a rule
// before the cluster does, so no interruption leaves one without an owner. A link also owns the rules that both clusters had before,
// since after a switchover it must revoke them. It leaves alone those that the source has copied from here: a rule that is revoked here
// would come back.
func (k ruleKind[R]) follow(ctx context.Context, i *Importer) error {
	i.copyingRules.Lock()
	defer i.copyingRules.Unlock()
	entries, ledgerErr := i.ledger.load(ctx) // first, so that the listing is newer than what another process has entered
	r, theirs, err := k.listWithOrigins(ctx, i)
	if err != nil {
		return err
	}
	d := k.compare(i, r, entries, theirs)
	i.warn(k.name, d.warnings...)
	if len(r.source)+len(r.here)+len(entries)+len(r.claims) == 0 {
		return nil
	}
	if ledgerErr == nil {
		ledgerErr = i.ledger.store(ctx, d.before)
	}
	if isDenial(ledgerErr) {
		i.sayOnce("%v, so %s that the source revokes stay here; --dry-run lists them", ledgerErr, k.name)
	} else if ledgerErr != nil {
		return ledgerErr
	}
	gone, err := k.replace(ctx, i, d.missing, d.revoked)
	if !gone {
		return err
	}
	if err != nil { // it is unknown which versions were copied
		maps.DeleteFunc(d.after, func(_, version string) bool { return version != "" })
	}
	return errors.Join(err, i.ledger.store(ctx, d.after))
}

// ruleChanges are what makes the rules here follow those of the source, with the changes of the ledger before and after that.
type ruleChanges[R comparable] struct {
	missing, revoked []R
	before, after    map[string]string
	warnings         []string
}

func (k ruleKind[R]) compare(i *Importer, r rules[R], entries, theirs map[string]string) ruleChanges[R] {
	d := ruleChanges[R]{before: map[string]string{}, after: map[string]string{}}
	maps.Copy(d.before, r.claims)
	prefix, versions := rulePrefix(k.name, i.sourceCluster), rulePrefix(k.name+versionSuffix, i.sourceCluster)
	isCopy := func(name string) bool { return entries[prefix+name] != "" || theirs[name] == handedOver }
	for _, name := range sortedKeys(r.source) {
		have, exists := r.here[name]
		equal, version := exists && have == r.source[name], k.versionOf(r.source[name])
		switch {
		case theirs[name] == copiedHere && (equal || r.leads == nil || !r.leads(name)):
		case !equal && entries[prefix+name] == outdated+version:
			d.warnings = append(d.warnings, fmt.Sprintf("%s: %s is not copied, as it was deleted or changed here before the failback; do "+
				"the same in the source", k.name, name))
		case !equal && exists && k.keepsOwn && !isCopy(name):
			d.warnings = append(d.warnings, fmt.Sprintf("%s: %s is not copied, as this cluster has its own", k.name, name))
		case !equal || i.Link != nil && (!k.modest || isCopy(name)):
			if !equal {
				d.missing = append(d.missing, r.source[name])
			}
			if entries[prefix+name] != copiedHere {
				d.before[prefix+name] = copiedHere
			}
			if i.Link != nil && entries[versions+name] != version {
				d.after[versions+name] = version
			}
		}
	}
	for key := range entries {
		name, ours := strings.CutPrefix(key, prefix)
		if _, stays := r.source[name]; ours && !stays && (r.covers == nil || r.covers(name)) {
			d.after[key], d.after[versions+name] = "", ""
		}
	}
	for _, name := range r.extra() {
		if isCopy(name) {
			d.revoked = append(d.revoked, r.here[name])
		}
	}
	return d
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
		entries, err := i.sourceEntries(ctx, k.name)
		for name, value := range entries {
			if theirs[name] != copiedHere {
				theirs[name] = value
			}
		}
		if k.modest && isDenial(err) {
			return nil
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

// sourceEntries returns what the source's links have recorded of a kind from this cluster, by name.
func (i *Importer) sourceEntries(ctx context.Context, kind string) (map[string]string, error) {
	if i.Link == nil || !i.sourceHasLinks.Load() {
		return map[string]string{}, nil
	}
	return i.sourceLedger.below(ctx, rulePrefix(kind, i.targetCluster))
}

// copiedRules returns what this cluster has recorded of a kind from the source, or else the source before the link was reversed. What
// a ledger denies is left out, and so is not deleted.
func (i *Importer) copiedRules(ctx context.Context, kind string) (map[string]string, error) {
	all, theirErr := i.sourceEntries(ctx, kind)
	own, err := i.ledger.below(ctx, rulePrefix(kind, i.sourceCluster))
	maps.Copy(all, own)
	return all, errors.Join(slices.DeleteFunc([]error{theirErr, err}, isDenial)...)
}

// ReleaseRules ends the ownership of this cluster's links for the ACLs, quotas and users that come from a cluster. They stay, whatever that
// cluster revokes. reversed is set if it follows this one now.
func ReleaseRules(ctx context.Context, c clock.Clock, target *kgo.Client, timeout time.Duration, sourceCluster string,
	reversed bool) error {
	l := &ledger{topic: linkLedger, cluster: &cluster{name: "this cluster", isOwn: true, timeout: timeout, clock: c}, client: target}
	entries, err := l.load(ctx)
	released := map[string]string{}
	for key := range entries {
		for _, kind := range []string{aclKind, quotaKind, userKind, groupConfigKind} {
			if strings.HasPrefix(key, rulePrefix(kind, sourceCluster)) {
				released[key] = map[bool]string{true: handedOver}[reversed]
			} else if strings.HasPrefix(key, rulePrefix(kind+versionSuffix, sourceCluster)) {
				released[key] = ""
			}
		}
	}
	return errors.Join(err, l.store(ctx, released))
}

// The names of the kinds are part of the ledger's keys.
const aclKind, quotaKind, userKind, groupConfigKind = "ACLs", "quotas", "users", "group configs"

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
