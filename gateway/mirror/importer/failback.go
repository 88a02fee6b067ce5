package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// After a failover, the cluster that has taken over may hold rules that the lost one had revoked or changed. The reverse link would
// bring them back. So before it starts, the ledger of the former source marks each such rule with the version that must not be copied.
// A later change in the other cluster is copied as usual, and a switchover back takes the revocation there.

// PrepareFailback runs in the former source, before its link starts. It returns what differs between the clusters beside records and
// offsets, and what becomes of that.
func (i *Importer) PrepareFailback(ctx context.Context, topics func(string) bool, dryRun bool) (notes []string, _ error) {
	plans, err := i.plans(ctx)
	if err != nil {
		return nil, err
	}
	var common []string
	for _, p := range slices.DeleteFunc(plans, func(p plan) bool { return !topics(p.name) }) {
		if p.state == Missing {
			notes = append(notes, fmt.Sprintf("topic %s was deleted in the former source, and is copied there again", p.name))
		} else if p.delayTarget == "" {
			common = append(common, p.name)
		}
		for _, d := range p.differ {
			notes = append(notes, fmt.Sprintf("%s of %s changes from %q to %q in the former source", d.Config, p.name, d.Here, d.Source))
		}
	}
	if trimmed := i.trimmedHere(ctx, common); trimmed != nil {
		notes = append(notes, "this cluster still has records that the former source has deleted, in "+SomeOf(trimmed)+
			"; delete them here, too, or delete the topic there after the failback, so that it is copied anew")
	}
	if i.Offsets {
		found, _ := i.sourceOffsets(ctx, topics) // the configs of groups that it lacks are not compared
		i.groups.Store(found)
	}
	for _, c := range i.carriers() {
		if !c.wanted || c.rules == nil {
			continue
		}
		differences, err := c.rules.keepChanges(ctx, i, dryRun)
		switch {
		case errors.Is(err, errHiddenPasswords), errors.Is(err, errACLsOff), errors.Is(err, kerr.SecurityDisabled): // nor are they copied
		case isDenial(err):
			notes = append(notes, fmt.Sprintf("%s are not compared, so revoked ones may return to the former source: %v", c.name, err))
		case err != nil:
			return nil, fmt.Errorf("comparing the %s of both clusters: %w", c.name, err)
		}
		notes = append(notes, differences...)
	}
	return notes, nil
}

// DescribeTrimmed names the copies that lack old records of their originals, as they may after a drill or a failback.
func (i *Importer) DescribeTrimmed(ctx context.Context, topics []string) []string {
	return describeTrimmed(i.trimmedHere(ctx, topics))
}

func describeTrimmed(trimmed []string) []string {
	if trimmed == nil {
		return nil
	}
	return []string{"records were deleted here that the source still has: a failover lacks them, and the source loses them after a " +
		"switchover, in " + SomeOf(trimmed) + "; to keep them, delete the copy, and it is copied anew"}
}

// warnOfTrimmed reports whether it has a warning.
func (i *Importer) warnOfTrimmed(ctx context.Context) bool {
	lines := i.DescribeTrimmed(ctx, sortedKeys(byName(i.copied())))
	i.warn(kinds.LogStarts.Name, lines...)
	return lines != nil
}

// trimmedHere returns the partitions whose logs are known to start later here than in the source.
func (i *Importer) trimmedHere(ctx context.Context, topics []string) (trimmed []string) {
	for at := range i.laterStarts(ctx, topics) {
		trimmed = append(trimmed, place{i.here(at.topic), at.partition}.String())
	}
	return trimmed
}

// laterStarts returns the log start offsets here that are known to lie after those in the source.
func (i *Importer) laterStarts(ctx context.Context, topics []string) map[place]int64 {
	if len(topics) == 0 {
		return nil
	}
	var copies []string
	for _, topic := range topics {
		copies = append(copies, i.here(topic))
	}
	to, _ := i.target.ListStartOffsets(ctx, copies...) // first, since it follows the source
	from, _ := i.source.ListStartOffsets(ctx, topics...)
	later := map[place]int64{}
	from.Each(func(o kadm.ListedOffset) {
		if start := to[i.here(o.Topic)][o.Partition].Offset; o.Err == nil && start > o.Offset {
			later[place{o.Topic, o.Partition}] = start
		}
	})
	return later
}

// keepChanges marks the rules that this cluster has revoked or changed after the other one had copied them.
func (k ruleKind[R]) keepChanges(ctx context.Context, i *Importer, dryRun bool) (notes []string, _ error) {
	r, theirs, err := k.listWithOrigins(ctx, i)
	if err != nil {
		return nil, err
	}
	versions, err := i.sourceEntries(ctx, k.name+versionSuffix)
	if err != nil && !isDenial(err) {
		return nil, err
	}
	kept := map[string]string{}
	note := func(name, what string) { notes = append(notes, fmt.Sprintf("%s: %s %s", k.name, name, what)) }
	for _, name := range r.missing() {
		have, exists := r.here[name]
		switch version := k.versionOf(r.source[name]); {
		case theirs[name] != copiedHere, exists && versions[name] == k.versionOf(have): // it was added or changed after the failover
		case !exists:
			note(name, "was deleted in the former source, and stays deleted there; it STILL APPLIES in this cluster: delete it here, too")
			kept[rulePrefix(k.name, i.sourceCluster)+name] = outdated + version
		case versions[name] == version:
			note(name, "was changed in the former source, and stays so there; the old value STILL APPLIES in this cluster: change it here")
			kept[rulePrefix(k.name, i.sourceCluster)+name] = outdated + version
		default:
			note(name, "may have changed in both clusters; the former source gets the value of this cluster")
		}
	}
	for _, name := range r.extra() {
		if theirs[name] == "" {
			note(name, "was never copied, and exists only in the former source")
		}
	}
	if dryRun {
		return notes, nil
	}
	return notes, i.ledger.store(ctx, kept)
}
