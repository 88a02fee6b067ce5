package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// An ACL that concerns nothing but this cluster's own resources (ownership.go) belongs to it, too. All other ACLs still follow the source,
// since a revocation there has to reach the copies. A prefix that has become this cluster's stays so while it covers any of its resources:
// the source may have revoked its ACLs long before it gets another topic with that prefix.

// prefixKind names the entries of the ledger for these prefixes.
const prefixKind = "own prefixes"

// owned has the names of moved resources by their type.
type owned map[kmsg.ACLResourceType][]string

func (o owned) add(m *Move) owned {
	for _, r := range m.resources() {
		o[r.kind] = append(o[r.kind], r.name)
	}
	return o
}

func (a acl) matches(name string) bool {
	if a.pattern == kmsg.ACLResourcePatternTypePrefixed {
		return strings.HasPrefix(name, a.name)
	}
	return a.name == name || a.isWildcard()
}

func (a acl) isWildcard() bool {
	return a.pattern == kmsg.ACLResourcePatternTypeLiteral && a.name == "*"
}

func (o owned) concerns(a acl) bool { return slices.ContainsFunc(o[a.resource], a.matches) }

// includes reports whether an ACL concerns only moved resources. inSource lists the names of its type that the source has.
func (o owned) includes(a acl, inSource func() ([]string, error)) (bool, error) {
	if a.isWildcard() || !o.concerns(a) {
		return false, nil
	}
	if a.pattern != kmsg.ACLResourcePatternTypePrefixed {
		return true, nil
	}
	names, err := inSource()
	return !slices.ContainsFunc(names, func(name string) bool { return a.matches(name) && !slices.Contains(o[a.resource], name) }), err
}

// prefixKey is the name of an ACL's prefix in the ledger.
func (a acl) prefixKey() string { return fmt.Sprintf("%d %q", a.resource, a.name) }

// ownedACLs returns the descriptions of the ACLs in either cluster that belong to this one, and sets the claims of r.
func (i *Importer) ownedACLs(ctx context.Context, r *rules[acl], o owned) (map[string]bool, error) {
	below := rulePrefix(prefixKind, i.sourceCluster)
	kept, err := i.ledger.below(ctx, below)
	if err != nil && !isDenial(err) {
		return nil, err
	}
	r.claims = map[string]string{}
	for key := range kept { // unless it is found below
		r.claims[below+key] = ""
	}
	lists := map[kmsg.ACLResourceType]func() ([]string, error){}
	for resource := range o {
		lists[resource] = sync.OnceValues(func() ([]string, error) { return i.sourceNames(ctx, resource) })
	}
	found := map[string]bool{}
	for _, acls := range []map[string]acl{r.source, r.here} {
		for name, a := range acls {
			prefixed := a.pattern == kmsg.ACLResourcePatternTypePrefixed
			if prefixed && kept[a.prefixKey()] != "" && o.concerns(a) {
				found[name] = true
				delete(r.claims, below+a.prefixKey())
				continue
			}
			included, err := o.includes(a, lists[a.resource])
			if err != nil {
				return nil, fmt.Errorf("looking up what the ACL %s covers in the source: %w", name, err)
			}
			found[name] = included
			if included && prefixed {
				r.claims[below+a.prefixKey()] = "own"
			}
		}
	}
	return found, nil
}

func (i *Importer) sourceNames(ctx context.Context, resource kmsg.ACLResourceType) ([]string, error) {
	switch resource {
	case topicResource:
		topics, err := i.source.ListTopics(ctx)
		return topics.Names(), err
	case groupResource:
		groups, err := kafkaclient.AllGroups(ctx, i.sourceClient)
		return groups.Groups(), err
	}
	transactions, err := kafkaclient.AllTransactions(ctx, i.sourceClient, nil, nil)
	return transactions.TransactionalIDs(), err
}

// only drops the other rules, and leaves their entries in the ledger alone.
func (r rules[R]) only(keep func(name string) bool) rules[R] {
	for _, all := range []map[string]R{r.source, r.here} {
		maps.DeleteFunc(all, func(name string, _ R) bool { return !keep(name) })
	}
	covered := r.covers
	r.covers = func(name string) bool { return keep(name) && (covered == nil || covered(name)) }
	return r
}

// listFollowedACLs looks for moves after it has listed the ACLs, so a change that was made after a move is never applied.
func (i *Importer) listFollowedACLs(ctx context.Context) (rules[acl], error) {
	r, err := i.listACLs(ctx)
	if err != nil || len(r.source)+len(r.here) == 0 {
		return r, err
	}
	o, err := i.ownedNames(ctx)
	if err != nil {
		return r, err
	}
	own, err := i.ownedACLs(ctx, &r, o)
	if err != nil {
		return r, err
	}
	i.warnOfOwnACLs(ctx, r, own)
	i.warnOfCoveredCopies(r, own)
	return r.only(func(name string) bool { return !own[name] }), nil
}

// warnOfCoveredCopies names the ACLs of this cluster that decide on access to records which still belong to the source.
func (i *Importer) warnOfCoveredCopies(r rules[acl], own map[string]bool) {
	var lines []string
	copies := sortedKeys(byName(i.copied()))
	for _, name := range sortedKeys(r.here) {
		a := r.here[name]
		if !own[name] || a.resource != topicResource || a.pattern != kmsg.ACLResourcePatternTypePrefixed {
			continue
		}
		if covered := slices.DeleteFunc(slices.Clone(copies), func(topic string) bool { return !a.matches(topic) }); len(covered) > 0 {
			lines = append(lines, fmt.Sprintf("the ACL %s no longer follows the source, but also covers the copy of %s: check it here",
				name, SomeOf(covered)))
		}
	}
	i.warn("ACLs that cover new copies", lines...)
}

// warnOfOwnACLs names the source's changes that no longer arrive. A revocation there may have been meant for both clusters.
func (i *Importer) warnOfOwnACLs(ctx context.Context, r rules[acl], own map[string]bool) {
	copied := sync.OnceValue(func() map[string]string {
		entries, _ := i.ledger.below(ctx, rulePrefix(aclKind, i.sourceCluster)) // follow reports its errors
		return entries
	})
	var lines []string
	for _, name := range r.extra() {
		if own[name] && copied()[name] != "" {
			lines = append(lines, fmt.Sprintf("the source has revoked the ACL %s, which STILL APPLIES here, as its resource has moved",
				name))
		}
	}
	for _, name := range r.missing() {
		if own[name] {
			lines = append(lines, fmt.Sprintf("the source's ACL %s is not copied, as its resource has moved", name))
		}
	}
	i.warn("ACLs of moved resources", lines...)
}

// ownedNames returns the resources whose ACLs belong to this cluster.
func (i *Importer) ownedNames(ctx context.Context) (owned, error) {
	opened, err := i.openedTopics(ctx)
	if err != nil {
		return nil, err
	}
	all, err := i.ownership(ctx, opened)
	o := owned{}
	for r, owner := range all {
		if owner.hasACLs() {
			o[r.kind] = append(o[r.kind], r.name)
		}
	}
	return o, err
}

// actFor uses the ledger of the link or import that copies an application, until restore is called.
func (i *Importer) actFor(m *Move) (restore func()) {
	own := i.ledger
	if m.Link != "" {
		i.ledger = i.moves
	}
	return func() { i.ledger = own }
}

// KeepACLs records the prefixes that a finished move has given to this cluster, before the source can get other resources with them. It
// must not be called during Copy.
func (i *Importer) KeepACLs(ctx context.Context, m *Move) error {
	defer i.actFor(m)()
	if copied, err := i.copiedRules(ctx, aclKind); len(copied) == 0 {
		return err
	}
	r, _, err := i.listACLsOf(ctx, m)
	if err != nil {
		return err
	}
	return i.ledger.store(ctx, r.claims)
}

// SettleRules copies the ACLs and group configs of an application for the last time, in the name of the link or import that follows them.
// It leaves the ACLs alone if that has never copied one. It must not be called during Copy.
func (i *Importer) SettleRules(ctx context.Context, m *Move) error {
	defer i.actFor(m)()
	acls, configs := i.acls(), i.groupConfigs()
	acls.list = func(ctx context.Context) (rules[acl], error) {
		r, own, err := i.listACLsOf(ctx, m)
		r.claims = nil // the move may still fail
		return r.only(func(name string) bool { return own[name] }), err
	}
	configs.list = func(ctx context.Context) (rules[groupConfig], error) {
		r, err := i.listGroupConfigs(ctx)
		return r.only(func(name string) bool { return slices.Contains(m.Groups, groupOfConfig(name)) }), err
	}
	copied, err := i.copiedRules(ctx, aclKind)
	if err == nil && len(copied) > 0 {
		err = acls.follow(ctx, i)
	}
	if err != nil || len(m.Groups) == 0 {
		return err
	}
	found, err := i.sourceOffsets(ctx, i.Selected)
	if err != nil {
		return err
	}
	i.groups.Store(found)
	err = configs.follow(ctx, i)
	if isRejection(err) {
		i.Say(fmt.Sprintf("%v; set them with `troupe group alter`", err))
		return nil
	}
	return err
}

// listACLsOf returns the ACLs except for those that only other moves concern, and which of them belong to this cluster after the move.
func (i *Importer) listACLsOf(ctx context.Context, m *Move) (r rules[acl], own map[string]bool, err error) {
	r, err = i.listACLs(ctx)
	if err != nil {
		return r, nil, err
	}
	all, err := i.ownedNames(ctx)
	if err != nil {
		return r, nil, err
	}
	own, err = i.ownedACLs(ctx, &r, all.add(m))
	its := owned{}.add(m)
	return r.only(func(name string) bool {
		return !own[name] || its.concerns(r.source[name]) || its.concerns(r.here[name])
	}), own, err
}

// MovedACLs describes the ACLs of an application.
type MovedACLs struct {
	// OnlyHere and OnlyInSource concern nothing but what has moved. OnlyHere also has the other ones of the application's principals.
	OnlyHere, OnlyInSource []string
	// Spanning still follow the source, though they concern what moves, or are for a principal that writes it or uses its groups.
	Spanning []string
}

// CompareACLs returns how the ACLs of an application stand when it has moved. It must not be called during Copy.
func (i *Importer) CompareACLs(ctx context.Context, m *Move) (found MovedACLs, _ error) {
	defer i.actFor(m)()
	r, own, err := i.listACLsOf(ctx, m)
	if err != nil {
		return found, err
	}
	its, principals := owned{}.add(m), map[string]bool{}
	for _, a := range identifying(r.source) {
		principals[a.principal] = principals[a.principal] || its.concerns(a)
	}
	for _, name := range sortedKeys(r.source) {
		if a := r.source[name]; !own[name] && (principals[a.principal] || its.concerns(a) && !a.isWildcard()) {
			found.Spanning = append(found.Spanning, name)
		}
	}
	for _, a := range identifying(r.here) {
		principals[a.principal] = principals[a.principal] || its.concerns(a)
	}
	found.OnlyHere = slices.DeleteFunc(r.extra(), func(name string) bool { return !own[name] && !principals[r.here[name].principal] })
	found.OnlyInSource = slices.DeleteFunc(r.missing(), func(name string) bool { return !own[name] })
	return found, nil
}

// identifying returns the ACLs that tell which topics and groups belong to one application. The user of the way back may write those of
// all applications, so its ACLs tell nothing.
func identifying(all map[string]acl) []acl {
	movers := map[string]bool{}
	for _, a := range all {
		movers[a.principal] = movers[a.principal] || !a.denies() && strings.HasPrefix(a.name, ProgressPrefix)
	}
	return slices.DeleteFunc(slices.Collect(maps.Values(all)), func(a acl) bool { return movers[a.principal] || !a.identifies() })
}

// identifies reports whether an ACL lets one principal write certain topics or use certain groups.
func (a acl) identifies() bool {
	allows := func(op kmsg.ACLOperation) bool {
		return !a.denies() && (a.operation == op || a.operation == kmsg.ACLOperationAll)
	}
	return !a.isWildcard() && a.principal != "User:*" &&
		(a.resource == topicResource && allows(kmsg.ACLOperationWrite) || a.resource == groupResource && allows(kmsg.ACLOperationRead))
}
