package importer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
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
	err := i.takeSnapshot(ctx)
	topics := byName(i.copied())
	return errors.Join(err, i.renewOffsets(ctx, i.groups.Load(), func(topic string) bool { return topics[topic] != nil }))
}

// renewOffsets commits the target's offsets again if the source still had them at the last contact. The groups have no members in the
// target, so the offsets of idle partitions would expire while a group is active in the source. After a restart, all offsets are due, since
// their age is unknown.
func (i *Importer) renewOffsets(ctx context.Context, found *groupOffsets, isCopy func(topic string) bool) error {
	now, every := i.Clock.Now(), importRenewal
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
		failed = cmp.Or(failed, i.renewGroups(ctx, found, groups, isCopy))
	}
	return failed
}

// renewGroups leaves out the offsets that a group has changed here, since its next commit could be overwritten.
func (i *Importer) renewGroups(ctx context.Context, found *groupOffsets, groups []string, isCopy func(topic string) bool) error {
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
	commits := map[string]kadm.Offsets{}
	for _, c := range all {
		if isOwn := c.used && c.Here != c.Source; c.Here >= 0 && !isOwn && !i.hasMoved(c.Group) && isCopy(c.Topic) {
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

// RenewsOffsets reports whether the source has told its groups. Until then a Standby has to renew their offsets.
func (i *Importer) RenewsOffsets() bool { return i.groups.Load() != nil }

// RenewalPause returns the time between two calls of RenewOffsets.
func (s *Standby) RenewalPause() time.Duration {
	return min(s.i.Link.OffsetsRetention()/renewalsPerRetention, time.Minute)
}

// RenewOffsets keeps the offsets that the link has copied from expiring, while it is paused or can't reach its source.
func (s *Standby) RenewOffsets(ctx context.Context) error {
	i := s.i
	copied, err := i.copiedOffsets(ctx) // earlier releases have recorded only these
	noted, unnoted := i.loadNotes(ctx)
	if err := errors.Join(err, unnoted); err != nil || len(copied)+len(noted) == 0 {
		return err
	}
	last := map[sharePlace]int64{}
	for at, marks := range copied {
		last[at] = lastCopied(marks)
	}
	for of, n := range noted {
		for p, offset := range n.Offsets {
			last[sharePlace{of.group, place{of.topic, p}}] = offset
		}
	}
	listed, unlisted := kafkaclient.AllGroups(ctx, i.Target)
	found, copies := &groupOffsets{groups: map[string][]Committed{}, isShare: map[string]bool{}}, map[string]bool{}
	for _, topic := range i.Link.Copies() {
		copies[topic] = true
	}
	for at, offset := range last {
		topic, hasPrefix := strings.CutPrefix(at.topic, i.here(""))
		if g, exists := listed[at.group]; exists && hasPrefix && copies[topic] && i.copiesGroup(at.group) {
			found.isShare[at.group] = g.ProtocolType == overview.ShareType
			found.groups[at.group] = append(found.groups[at.group],
				Committed{Group: at.group, Topic: topic, Partition: at.partition, Source: offset, Here: -1})
		}
	}
	return errors.Join(unlisted, i.renewOffsets(ctx, found, func(topic string) bool { return copies[topic] }))
}
