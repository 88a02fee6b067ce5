package importer

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	// renewalsPerRetention is how often a link renews offsets within offsets.retention.minutes.
	renewalsPerRetention = 10
	// importRenewal is how often an import does, whose user need not be allowed to read that config.
	importRenewal = time.Hour
)

// followOffsets copies the offsets that have changed, and keeps the others from expiring.
func (i *Importer) followOffsets(ctx context.Context) error {
	return errors.Join(i.takeSnapshot(ctx), i.renewOffsets(ctx))
}

// renewOffsets commits offsets again as they are here, if the source had them when it was last heard. Their groups have no members here,
// so those of quiet partitions would expire while the group is alive there. A new process renews all, as it can't tell their age.
func (i *Importer) renewOffsets(ctx context.Context) error {
	found, now, every := i.groups.Load(), i.Clock.Now(), importRenewal
	if found == nil {
		return nil
	}
	if i.Link != nil {
		every = i.Link.OffsetsRetention() / renewalsPerRetention
	}
	i.committing.Lock() // so that no newer offset is overwritten
	defer i.committing.Unlock()
	due, renewed := &groupOffsets{groups: map[string][]Committed{}}, map[string]time.Time{}
	for group, offsets := range found.groups {
		if now.Sub(i.renewed[group]) < every {
			renewed[group] = i.renewed[group]
		} else if !found.isShare[group] { // start offsets don't expire
			due.groups[group] = offsets
		}
	}
	i.renewed = renewed
	if len(due.groups) == 0 {
		return nil
	}
	all, unread := i.compareOffsets(ctx, due)
	if err := i.loadMovedGroups(ctx); err != nil {
		return err
	}
	commits, topics := map[string]kadm.Offsets{}, byName(i.copied())
	for _, c := range all {
		renewed[c.Group] = now
		if isOwn := c.used && c.Here > c.Source; c.Here >= 0 && !isOwn && !i.hasMoved(c.Group) && topics[c.Topic] != nil {
			offsets := commits[c.Group]
			offsets.Add(kadm.Offset{Topic: i.here(c.Topic), Partition: c.Partition, At: c.Here, LeaderEpoch: -1, Metadata: c.metadataHere})
			commits[c.Group] = offsets
		}
	}
	_, failed := i.commit(ctx, commits) // the members of a busy group keep its offsets
	for _, group := range failed.groups() {
		delete(renewed, group)
	}
	return errors.Join(unread, failed.join("renewing offsets in "+i.to.name))
}
