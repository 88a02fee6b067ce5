package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// Tail is the part of a topic from the offsets of its failover to its ends, by partition.
type Tail struct{ From, To []int64 }

// CopiedTails returns the topics, by their names in the source, whose tails are known to have only the source's records. A link copies on
// while a failover opens its topics, so a tail alone does not show that a producer has written here. A command waits for the result,
// so a tail that is not compared within the timeout is not known to be copied.
func (i *Importer) CopiedTails(ctx context.Context, tails map[string]Tail) (map[string]bool, error) {
	plans, err := i.plans(ctx)
	if err != nil {
		return nil, err
	}
	comparing, cancel := context.WithTimeout(ctx, i.Timeout)
	defer cancel()
	ends := i.stableEndsOf(comparing, tails)
	var differing sync.Map
	var checks errgroup.Group
	checks.SetLimit(verifiedAtOnce)
	for _, p := range plans {
		tail := tails[p.name]
		for n := range tail.To {
			// A fetch at the source's end would wait for records, and hold up the other fetches of its connection.
			end, listed := ends.Lookup(p.name, int32(n))
			if listed && end.Err == nil && tail.To[n] > max(tail.From[n], end.Offset) {
				differing.Store(p.name, true)
			}
			if _, differs := differing.Load(p.name); differs {
				break
			}
			checks.Go(func() error {
				c := i.comparison(i.sourceClient, p.places(), int32(n))
				if n >= len(p.from.Partitions) || !c.isEqual(comparing, tail.From[n], tail.To[n]) {
					differing.Store(p.name, true)
				}
				return nil
			})
		}
	}
	err = checks.Wait()
	copied := map[string]bool{}
	for _, p := range plans {
		_, differs := differing.Load(p.name)
		copied[p.name] = tails[p.name].To != nil && !differs
	}
	return copied, cmp.Or(err, ctx.Err(), i.confirm(ctx))
}

// stableEndsOf returns the last stable offsets that the source tells for the topics whose tails are not empty.
func (i *Importer) stableEndsOf(ctx context.Context, tails map[string]Tail) kadm.ListedOffsets {
	topics := slices.DeleteFunc(sortedKeys(tails), func(name string) bool { return slices.Equal(tails[name].From, tails[name].To) })
	if len(topics) == 0 {
		return nil // An empty list would request all topics.
	}
	ends, _ := i.source.ListCommittedOffsets(ctx, topics...)
	return ends
}

// isEqual reports whether both logs are known to have the same records between two offsets. Unlike findDivergence, it excuses nothing
// with retention or compaction: a record that the source lacks may be one that it never had.
func (c *comparison) isEqual(ctx context.Context, from, end int64) bool {
	for w := c.walkFrom(from); ; {
		a, sourceErr := w.source.peek(ctx, end)
		b, hereErr := w.here.peek(ctx, end)
		switch {
		case sourceErr != nil || hereErr != nil:
			return false
		case a == nil || b == nil:
			return a == b
		case *a != *b:
			return false
		}
		w.source.skip()
		w.here.skip()
	}
}

// OwnGroup has offsets in this cluster that the source would not replace, as the group has moved, is excluded, or lacks them there.
type OwnGroup struct {
	Name          string
	Moved, Active bool
	// Uncopied is set if the link leaves the group out. Otherwise the source has none of these offsets.
	Uncopied bool
	Offsets  []kadm.Offset
}

// OwnGroups returns such groups of some topics, which are named as in this cluster.
func (i *Importer) OwnGroups(ctx context.Context, topics []string) (all []OwnGroup, _ error) {
	if len(topics) == 0 {
		return nil, nil
	}
	listed, err := kafkaclient.AllGroups(ctx, i.Target)
	if err = cmp.Or(err, i.loadMovedGroups(ctx)); err != nil {
		return nil, fmt.Errorf("listing the groups of this cluster: %w", err)
	}
	// What can't be read in the source is not copied either.
	copied, _ := i.sourceOffsets(ctx, func(topic string) bool { return slices.Contains(topics, i.here(topic)) })
	here, err := i.offsetsHere(ctx, listed.Groups(), func(name string) bool { return listed[name].ProtocolType == overview.ShareType })
	for _, name := range sortedKeys(here) {
		g := OwnGroup{Name: name, Moved: i.hasMoved(name), Active: listed[name].State != "Empty", Uncopied: !i.copiesGroup(name)}
		for _, o := range here[name].Sorted() {
			replaces := func(c Committed) bool { return i.here(c.Topic) == o.Topic && c.Partition == o.Partition }
			if o.At >= 0 && slices.Contains(topics, o.Topic) && !slices.ContainsFunc(copied.groups[name], replaces) {
				g.Offsets = append(g.Offsets, o.Offset)
			}
		}
		if g.Offsets != nil {
			all = append(all, g)
		}
	}
	return all, err
}

// RewindOffsets takes back what the source's groups have consumed of some topics only here, as in a drill. A link never lowers what a group
// has committed here, so after the next failover it would skip those records. busy are the groups that have members here, and notes name
// the offsets that were deleted.
func (i *Importer) RewindOffsets(ctx context.Context, topics func(string) bool) (busy, notes []string, _ error) {
	if !i.Offsets {
		return nil, nil, nil
	}
	found, unread := i.sourceOffsets(ctx, topics)
	copied, unmarked := i.copiedOffsets(ctx)
	all, uncompared := i.compareOffsets(ctx, found)
	var due []Committed
	for _, c := range all {
		marks := copied[i.placeHere(&c)]
		// The output for the source's newer offsets has not arrived yet.
		if last := lastCopied(marks); last >= 0 && last < c.Source && !slices.Contains(marks, markOf(c.Here, c.metadataHere)) {
			c.Source, c.metadata = last, ""
		}
		if c.Here >= c.Source && !c.isEqual() {
			due = append(due, c)
		}
	}
	done, busy, err := i.setOffsets(ctx, found, due)
	err = errors.Join(unread, unmarked, uncompared, err, i.recordOffsets(ctx, found, done))
	if unread != nil || unmarked != nil { // it is unknown which offsets only this cluster has
		return busy, nil, err
	}
	notes, undeleted := i.deleteOwnOffsets(ctx, found, copied, topics)
	return busy, notes, errors.Join(err, undeleted)
}

// deleteOwnOffsets deletes what the source's groups have committed here in partitions in which they have no offset there.
func (i *Importer) deleteOwnOffsets(ctx context.Context, found *groupOffsets, copied map[sharePlace][]mark, topics func(string) bool) (
	notes []string, _ error) {
	groups := slices.DeleteFunc(sortedKeys(found.listed), func(group string) bool {
		return !i.copiesGroup(group) || slices.Contains(found.share, group)
	})
	here, err := i.offsetsHere(ctx, groups, func(group string) bool { return found.isShare[group] })
	for _, group := range sortedKeys(here) {
		own, isShare := kadm.TopicsSet{}, found.isShare[group]
		var lines []string
		for _, o := range here[group].Sorted() {
			topic, isCopy := strings.CutPrefix(o.Topic, i.here(""))
			replaces := func(c Committed) bool { return c.Topic == topic && (isShare || c.Partition == o.Partition) }
			if isCopy && topics(topic) && o.At >= 0 && !slices.ContainsFunc(found.groups[group], replaces) &&
				!slices.Contains(copied[sharePlace{group, place{o.Topic, o.Partition}}], markOf(o.At, o.Metadata)) {
				own.Add(o.Topic, o.Partition)
				lines = append(lines, fmt.Sprintf("%s,%d,%d", o.Topic, o.Partition, o.At))
			}
		}
		if lines == nil {
			continue
		}
		if failed := i.deleteOffsetsOf(ctx, group, own, false, isShare); failed != nil {
			err = errors.Join(err, failed)
		} else {
			notes = append(notes, fmt.Sprintf("group %q loses these offsets here, as the source has none for these partitions:\n%s", group,
				strings.Join(lines, "\n")))
		}
	}
	return notes, err
}
