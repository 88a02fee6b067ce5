package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// A step that is known to lose or misread records fails before it changes anything, unless the request accepts that. A failover must
// always be possible, so it fails only for a loss that the operator can avoid without the source, and never because a check has failed.

// checkTimeout leaves a slow source as much time as it can: by default a command waits 15 s for the response.
const checkTimeout = 12 * time.Second

// checkLosses fails if there are losses, or warns of them if they are accepted.
func (c *change) checkLosses(losses []string) error {
	if c.AcceptLoss {
		c.out.Warnings = append(c.out.Warnings, losses...)
	} else if err := importer.Refusal(losses); err != nil {
		return rejected("%v", err)
	}
	return nil
}

// isMove reports whether the request is a step of `troupe migrate`, which has checks of its own.
func (c *change) isMove() bool { return c.Application != "" }

// checkFailover fails if the applications would skip or misread the records of the chosen copies. The failover has warnings of its own
// for what is accepted.
func (c *change) checkFailover(ctx context.Context, chosen []linkapi.TopicStatus) error {
	if c.AcceptLoss {
		return nil
	}
	var copies []*metadata.Topic
	for _, s := range chosen {
		if s.State != linkapi.Closed { // its clients have not moved
			t, _ := c.image.Topic(s.Topic)
			copies = append(copies, t)
		}
	}
	if copies == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var tests, conflicts []string
	var checks sync.WaitGroup
	checks.Go(func() { tests = c.runningTests(ctx, copies) })
	conflicts = c.schemaConflicts(ctx)
	checks.Wait()
	return c.checkLosses(append(tests, conflicts...))
}

// checkSwitchover stays pending while restored copies are being searched for gaps.
func (c *change) checkSwitchover(ctx context.Context, points []linkapi.Point) error {
	if c.isMove() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	losses := c.busyGroups(ctx, points)
	switch gapped, unsearched, err := c.m.gaps(ctx, c.image, &c.link); {
	case err != nil:
		losses = append(losses, importer.Unchecked(err))
	case gapped != nil:
		losses = append(losses, importer.DescribeGaps(gapped))
	case unsearched != nil && c.AcceptLoss:
		losses = append(losses, describeUnsearched(unsearched))
	case unsearched != nil && losses == nil:
		c.out.Pending = describeUnsearched(unsearched) + "; the link is searching it, and " + importer.AcceptLossAdvice
		clock.Sleep(ctx, c.m.clock, retryPause) // each request has the link compare all kinds of state
		return nil
	}
	i, closeAll, err := c.m.newImporter(ctx, &c.link, zerolog.Nop())
	if err != nil {
		return c.checkLosses(append(losses, importer.Unchecked(err)))
	}
	defer closeAll()
	return c.checkLosses(append(losses, i.SwitchoverLosses(ctx, slices.Collect(maps.Keys(idsOf(points))))...))
}

func idsOf(points []linkapi.Point) map[string]msg.TopicID {
	ids := map[string]msg.TopicID{}
	for _, p := range points {
		ids[p.Topic] = p.ID
	}
	return ids
}

// busyGroups names the groups that would keep their own offsets here, instead of getting those of the source.
func (c *change) busyGroups(ctx context.Context, points []linkapi.Point) []string {
	var busy []string
	err := c.m.withStandby(&c.link, func(s *importer.Standby) (err error) {
		busy, err = s.BusyGroups(ctx, idsOf(points))
		return err
	})
	switch {
	case busy != nil:
		return []string{fmt.Sprintf("group %s has members here, so it would not continue at its offsets of the source, and may skip "+
			"records: stop the members, which stay for their session timeout unless they leave; if it has moved here, delete it in the "+
			"source", importer.SomeOf(busy))}
	case err != nil:
		return []string{importer.Unchecked(err)}
	}
	return nil
}

// gaps returns the partitions of a link that have a gap, and those that are not searched yet. It sends no request unless a copy was
// restored or recovered by force.
func (m *Manager) gaps(ctx context.Context, image *metadata.Image, link *msg.ClusterLink) (gapped, unsearched []string, err error) {
	restored := slices.DeleteFunc(copiesOf(image, link), func(t *metadata.Topic) bool {
		for p := range int32(len(t.Partitions)) {
			if led, _ := m.o.Admin.Directory.Leadership(msg.TopicPartition{Topic: t.ID, Partition: p}); msg.FollowsLoss(led.Epoch) {
				return false
			}
		}
		return true
	})
	if len(restored) == 0 {
		return nil, nil, nil
	}
	err = m.withStandby(link, func(s *importer.Standby) (err error) {
		gapped, unsearched, err = s.Gaps(ctx, namesOf(restored))
		return err
	})
	if err != nil {
		return nil, namesOf(restored), err
	}
	return gapped, unsearched, nil
}

func describeUnsearched(partitions []string) string {
	return fmt.Sprintf("the copy of %s was restored or recovered by force, and may have a gap", importer.SomeOf(partitions))
}

func (m *Manager) gapWarnings(ctx context.Context, image *metadata.Image, link *msg.ClusterLink) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	gapped, unsearched, _ := m.gaps(ctx, image, link) // after an error, all count as unsearched
	if gapped != nil {
		warnings = append(warnings, importer.DescribeGaps(gapped))
	}
	if unsearched != nil {
		warnings = append(warnings, describeUnsearched(unsearched))
	}
	return warnings
}

// clockError is how far the timestamp of a new record may lie in the future. A later one says nothing about when it was written.
const clockError = time.Minute

// sourceInUse names the clients that a failback would shut out of the source. A source that has just returned gets the time to elect its
// leaders and coordinators.
func (c *change) sourceInUse(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	uses, err := c.findUses(ctx)
	for uses == nil && err != nil && !c.AcceptLoss && clock.Sleep(ctx, c.m.clock, retryPause) {
		var again error
		if uses, again = c.findUses(ctx); again == nil || ctx.Err() == nil { // the deadline would hide the cause
			err = again
		}
	}
	if err != nil {
		uses = append(uses, fmt.Sprintf("whether the source is still in use is unknown, and a failback closes it: try again when this "+
			"cluster can read the source, or make sure that no client uses it: %v", err))
	}
	return uses
}

// findUses returns what it has found, also with an error.
func (c *change) findUses(ctx context.Context) ([]string, error) {
	written, originals := map[string]bool{}, map[string]bool{}
	for _, t := range c.m.statusOf(c.image, &c.link).Topics {
		originals[t.Topic] = t.State == linkapi.FailedOver
		if t.Source != nil && t.Source.Written {
			written[t.Topic] = true
		}
	}
	opened := openedByFailover(c.image, &c.link)
	var first map[string][]int64
	unread := c.m.withStandby(&c.link, func(s *importer.Standby) (err error) {
		first, err = s.FirstEnds(ctx, opened)
		return err
	})
	groups := readers{topics: originals}
	err := groups.connectAndFind(ctx, func() (*kgo.Client, error) { return c.m.connector(&c.link)(ctx) })
	err = errors.Join(unread, err, c.addGrown(ctx, first, written), c.addNewer(ctx, opened, written))
	const remedy = "if the clients are to stay there, as after a drill, run `troupe link resume` instead"
	members := "group " + someOf(slices.Sorted(maps.Keys(groups.groups))) + " has members"
	switch {
	case len(written) > 0:
		uses := someOf(slices.Sorted(maps.Keys(written))) + " has got records since the failover"
		if len(groups.groups) > 0 {
			uses += "; " + members
		}
		return []string{fmt.Sprintf("THE SOURCE IS IN USE (%s), and a failback closes it and moves its newer records to forks: %s", uses,
			remedy)}, err
	case len(groups.groups) > 0:
		return []string{members + " in the source, which a failback closes: if they have crashed, wait for their session timeout, " +
			"usually 45 s, and try again; if they run, stop them; " + remedy}, err
	}
	return nil, err
}

// addGrown adds the originals with records beyond their first ends, which a coordinator that has just started does not report yet.
func (c *change) addGrown(ctx context.Context, first map[string][]int64, written map[string]bool) error {
	last, err := c.m.lastTimestamps(ctx, &c.link, first)
	for name := range last {
		written[name] = true
	}
	return err
}

// addNewer adds the originals whose last records are newer than the failover. These may precede the first ends.
func (c *change) addNewer(ctx context.Context, opened map[string]msg.LinkTopic, written map[string]bool) error {
	shared := map[string][]int64{}
	for name, t := range opened {
		shared[name] = t.Shared
	}
	last, err := c.m.lastTimestamps(ctx, &c.link, shared)
	latest := c.m.clock.Now().Add(clockError).UnixMilli()
	for name, timestamps := range last {
		if slices.ContainsFunc(timestamps, func(at int64) bool { return at >= opened[name].FailoverTime && at <= latest }) {
			written[name] = true
		}
	}
	return err
}

// pendingFailback names the topics that could neither fail back nor follow again without the link. Moved applications have their way back.
func (c *change) pendingFailback(ctx context.Context) []string {
	open := c.topicsIn(msg.TopicFailedOver)
	if len(open) == 0 || c.link.Settings.Prefix != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	owners, err := c.m.owners(ctx, &c.link)
	if err != nil {
		return []string{importer.Unchecked(err)}
	}
	open = slices.DeleteFunc(open, func(name string) bool { return owners.Application(name, c.link.Topics[name].ID) != "" })
	if len(open) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s has failed over, and without the link no failback recovers the records that only the source has: "+
		"run `troupe link failback` when the source returns, or `troupe link resume` after a drill", someOf(open))}
}
