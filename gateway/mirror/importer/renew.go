package importer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	// renewalsPerRetention is how often a link renews offsets within offsets.retention.minutes.
	renewalsPerRetention = 10
	// importRenewal is how often an import renews offsets. It is fixed, since the user may lack permission to read the retention.
	importRenewal = time.Hour
	// A round renews up to renewedPerRound groups, which delays the link's other work. A switchover waits for a batch of renewedAtOnce.
	renewedPerRound, renewedAtOnce = 512, 32
)

// followOffsets copies the offsets that have changed, and keeps the others from expiring.
func (i *Importer) followOffsets(ctx context.Context) error {
	return errors.Join(i.takeSnapshot(ctx), i.renewOffsets(ctx))
}

// renewOffsets commits the target's offsets again if the source still had them at the last contact. The groups have no members in the
// target, so the offsets of idle partitions would expire while a group is active in the source. After a restart, all offsets are due, since
// their age is unknown.
func (i *Importer) renewOffsets(ctx context.Context) error {
	found, now, every := i.groups.Load(), i.Clock.Now(), importRenewal
	if found == nil {
		return nil
	}
	if i.Link != nil {
		every = i.Link.OffsetsRetention() / renewalsPerRetention
	}
	due, renewed := []string{}, map[string]time.Time{}
	for _, group := range sortedKeys(found.groups) {
		if renewed[group] = i.renewed[group]; now.Sub(renewed[group]) >= every && !found.isShare[group] { // start offsets don't expire
			due = append(due, group)
		}
	}
	i.renewed = renewed
	slices.SortStableFunc(due, func(a, b string) int { return renewed[a].Compare(renewed[b]) })
	var failed error
	for groups := range slices.Chunk(due[:min(len(due), renewedPerRound)], renewedAtOnce) {
		for _, group := range groups { // one that fails stays due, but behind the others
			renewed[group] = now.Add(-every)
		}
		failed = cmp.Or(failed, i.renewGroups(ctx, found, groups))
	}
	return failed
}

// renewGroups leaves out the offsets that a group has changed here, since its next commit could be overwritten.
func (i *Importer) renewGroups(ctx context.Context, found *groupOffsets, groups []string) error {
	i.committing.Lock() // so that no newer offset of the source is overwritten
	defer i.committing.Unlock()
	due := &groupOffsets{groups: map[string][]Committed{}}
	for _, group := range groups {
		due.groups[group] = found.groups[group]
	}
	all, unread := i.compareOffsets(ctx, due)
	if err := i.loadMovedGroups(ctx); err != nil {
		return err
	}
	commits, topics := map[string]kadm.Offsets{}, byName(i.copied())
	for _, c := range all {
		if isOwn := c.used && c.Here != c.Source; c.Here >= 0 && !isOwn && !i.hasMoved(c.Group) && topics[c.Topic] != nil {
			offsets := commits[c.Group]
			offsets.Add(kadm.Offset{Topic: i.here(c.Topic), Partition: c.Partition, At: c.Here, LeaderEpoch: -1, Metadata: c.metadataHere})
			commits[c.Group] = offsets
		}
	}
	_, failed := i.commit(ctx, commits) // the members of a busy group keep its offsets
	for _, c := range all {
		if !slices.Contains(failed.groups(), c.Group) {
			i.renewed[c.Group] = i.Clock.Now()
		}
	}
	return errors.Join(unread, failed.join("renewing offsets in "+i.to.name))
}
