package importer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// shownWarnings is how many warnings on one subject are spelled out.
const shownWarnings = 20

// warn replaces what is said on a subject that is not carried. Unlike a problem, a warning blocks nothing and raises no alert.
func (i *Importer) warn(subject string, lines ...string) {
	if more := len(lines) - shownWarnings; more > 0 {
		lines = append(lines[:shownWarnings:shownWarnings], fmt.Sprintf("%s: %d more warnings", subject, more))
	}
	i.mu.Lock()
	before := i.warnings[subject]
	i.warnings[subject] = lines
	i.mu.Unlock()
	for _, line := range lines {
		if !slices.Contains(before, line) {
			i.Say(line)
		}
	}
}

func (i *Importer) allWarnings() (all []string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, subject := range sortedKeys(i.warnings) {
		all = append(all, i.warnings[subject]...)
	}
	return all
}

func (i *Importer) warnOfUncarried(ctx context.Context) {
	lines := i.Uncarried(ctx)
	for n := range lines {
		lines[n] = "not copied: " + lines[n]
	}
	i.warn("not copied", lines...)
}

// Uncarried names the kinds that are skipped, and what the source has of those that are never carried. The user needs no permission
// for these, so what the source does not reveal is left out.
func (i *Importer) Uncarried(ctx context.Context) (notes []string) {
	var skipped []string
	for _, c := range i.carriers() {
		for _, k := range c.kinds {
			if !c.wanted && k.CarriedBy(i.operation()) {
				skipped = append(skipped, k.Name)
			}
		}
	}
	if skipped != nil {
		notes = append(notes, strings.Join(skipped, ", ")+" (skipped)")
	}
	note := func(k *kinds.Kind, names []string) {
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf("%s %s (%s)", k.Name, SomeOf(names), k.In(i.operation()).Note))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, i.Timeout)
	defer cancel()
	if !kinds.Users.CarriedBy(i.operation()) {
		users, _ := i.MissingUsers(ctx)
		note(kinds.Users, users)
	}
	note(kinds.Tokens, tokenOwners(ctx, i.source))
	transactions, _ := i.source.ListTransactions(ctx, nil, nil)
	isScheduler := func(id string) bool { return strings.HasPrefix(id, msg.DelayGroupPrefix) }
	note(kinds.Producers, slices.DeleteFunc(transactions.TransactionalIDs(), isScheduler))
	keys, _ := i.differingBrokerConfigs(ctx)
	note(kinds.BrokerConfigs, keys)
	return notes
}

// tokenOwners returns nothing for a cluster that has no delegation tokens, or does not reveal them.
func tokenOwners(ctx context.Context, admin *kadm.Client) (owners []string) {
	tokens, _ := admin.DescribeDelegationTokens(ctx)
	for _, t := range tokens {
		owners = append(owners, "of "+t.Owner.Name)
	}
	return owners
}

func (i *Importer) differingBrokerConfigs(ctx context.Context) (keys []string, _ error) {
	differences, err := i.CompareBrokers(ctx)
	for _, d := range differences {
		if !d.Hidden && !d.Unsupported { // these would be named for good
			keys = append(keys, d.Config)
		}
	}
	return keys, err
}

// LeftHere names the rules of this cluster that the source lacks or has with other values, and that a way back does not carry. Of the
// groups, only some are compared. CompareACLs has the ACLs.
func (i *Importer) LeftHere(ctx context.Context, groups []string) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, i.Timeout)
	defer cancel()
	note := func(k *kinds.Kind, names []string, err error) {
		if err != nil {
			notes = append(notes, fmt.Sprintf("%s, which can't be compared (%v)", k.Name, err))
		} else if len(names) > 0 {
			notes = append(notes, fmt.Sprintf("%s %s (%s)", k.Name, SomeOf(names), k.In(kinds.WayBack).Note))
		}
	}
	configs, err := i.differingGroupConfigs(ctx, groups)
	note(kinds.GroupConfigs, configs, err)
	quotas, err := i.listQuotas(ctx)
	note(kinds.Quotas, rules[quota]{source: quotas.here, here: quotas.source}.missing(), err)
	source, here, err := i.describeUsers(ctx)
	note(kinds.Users, usersOnlyIn(here, source), err)
	note(kinds.Tokens, tokenOwners(ctx, i.target), nil)
	keys, err := i.differingBrokerConfigs(ctx)
	note(kinds.BrokerConfigs, keys, err)
	return notes
}

// differingGroupConfigs counts all configs of a group here if the source does not describe it.
func (i *Importer) differingGroupConfigs(ctx context.Context, groups []string) (names []string, _ error) {
	here, err := describeGroupConfigs(ctx, i.Target, groups)
	var source map[string]map[string]string
	if err == nil && i.unsupported[kmsg.ConsumerGroupHeartbeat] == nil { // groups have had no configs before that
		source, err = describeGroupConfigs(ctx, i.sourceClient, groups)
	}
	r := rules[groupConfig]{source: map[string]groupConfig{}, here: map[string]groupConfig{}}
	for _, group := range groups {
		addGroupConfigs(r.source, group, source[group])
		addGroupConfigs(r.here, group, here[group])
	}
	return append(r.extra(), r.missing()...), err
}

// SomeOf lists the first few names, and the number of the others.
func SomeOf(names []string) string {
	return wording.SomeOf(slices.Compact(slices.Sorted(slices.Values(names))), 10)
}
