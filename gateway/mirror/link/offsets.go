package link

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

// The coordinator looks after the offsets of groups here also while no importer runs.

// renewOffsets keeps the copied offsets from expiring while the link is paused, or has not reached its source since it has started.
func (r *runner) renewOffsets(ctx context.Context, link *msg.ClusterLink) {
	if link.FailedOver || strings.HasPrefix(link.Name, linkapi.WayBackPrefix) || slices.Contains(link.Settings.Skip, "groups") {
		return
	}
	m := r.manager
	isDue := func() bool {
		i := r.importer.Load()
		return m.coordinates() && (i == nil || !i.RenewsOffsets())
	}
	for clock.Sleep(ctx, m.clock, requestTimeout) { // an importer that starts gets the time to take over
		var err error
		if isDue() {
			err = m.withStandby(link, func(s *importer.Standby) error {
				for ok := true; ok && isDue(); ok = clock.Sleep(ctx, m.clock, s.RenewalPause()) {
					if err := s.RenewOffsets(ctx); err != nil {
						return fmt.Errorf("renewing the offsets of groups: %w", err)
					}
					r.setProblem("renewal", nil)
				}
				return nil
			})
		}
		if ctx.Err() == nil {
			r.setProblem("renewal", err)
		}
	}
}

// setBack gives groups the source's offsets in the topics that a failover has opened. With planned topics, it is a dry run for these.
func (m *Manager) setBack(ctx context.Context, link *msg.ClusterLink, planned map[string]msg.LinkTopic) (groups []importer.GroupSetBack,
	err error) {
	image := m.image()
	f := importer.Failover{Opened: openedByFailover(image, link), Copies: map[string]msg.TopicID{}, DryRun: planned != nil}
	maps.Copy(f.Opened, planned)
	if len(f.Opened) == 0 {
		return nil, nil
	}
	for _, t := range copiesOf(image, link) {
		f.Copies[t.Name] = t.ID
	}
	err = m.withStandby(link, func(s *importer.Standby) (err error) {
		groups, err = s.SetBack(ctx, f)
		return err
	})
	return groups, err
}

func openedByFailover(image *metadata.Image, link *msg.ClusterLink) map[string]msg.LinkTopic {
	opened := map[string]msg.LinkTopic{}
	maps.Copy(opened, link.Topics)
	maps.DeleteFunc(opened, func(name string, t msg.LinkTopic) bool {
		return t.FailoverTime == 0 || stateOf(image, link, name) != msg.TopicFailedOver
	})
	return opened
}

// planFailover returns those of some topics in which a failover would set groups back.
func (c *change) planFailover(topics []*metadata.Topic) map[string]msg.LinkTopic {
	planned, now := map[string]msg.LinkTopic{}, c.m.clock.Now().UnixMilli()
	for _, t := range topics {
		if stateOf(c.image, &c.link, t.Name) == "" && c.image.Level() >= metadata.SetBackLevel {
			planned[t.Name] = msg.LinkTopic{ID: t.ID, FailoverTime: now}
		}
	}
	return planned
}

// runningTests names the groups whose members would undo the set-back in some topics. What it can't find out, the failover warns of.
func (c *change) runningTests(ctx context.Context, topics []*metadata.Topic) (losses []string) {
	planned := c.planFailover(topics)
	if len(planned) == 0 {
		return nil
	}
	r := readers{topics: map[string]bool{}}
	for name := range planned {
		r.topics[name] = true
	}
	_ = r.connectAndFind(ctx, c.m.o.Connect)
	if len(r.groups) == 0 {
		return nil
	}
	groups, _ := c.m.setBack(ctx, &c.link, planned)
	maps.DeleteFunc(r.groups, func(name string, _ linkapi.Consumer) bool {
		return !slices.ContainsFunc(groups, func(g importer.GroupSetBack) bool { return g.Name == name && !g.Share })
	})
	c.dropFledGroups(ctx, r.groups)
	for _, running := range r.sorted() {
		losses = append(losses, fmt.Sprintf("group %q has members here, which keep their position and commit it: %s; if they are a "+
			"test, the application would skip what they read, so stop them; if they have crashed or are the application, add --accept-loss",
			running.Group, someOf(running.Clients)))
	}
	return losses
}

// dropFledGroups leaves out the groups whose members have come here since the source was lost, as applications do in a disaster. A paused
// link does not know since when they are here.
func (c *change) dropFledGroups(ctx context.Context, running map[string]linkapi.Consumer) {
	if len(running) == 0 || c.link.Paused {
		return
	}
	var tests []string
	_ = c.m.withStandby(&c.link, func(s *importer.Standby) (err error) { // nothing that fails may hold up a failover
		tests, err = s.Tests(ctx)
		return err
	})
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var inSource readers
	isLost := inSource.connectAndFind(ctx, func() (*kgo.Client, error) { return c.m.connector(&c.link)(ctx) }) != nil
	maps.DeleteFunc(running, func(group string, _ linkapi.Consumer) bool { return isLost && !slices.Contains(tests, group) })
}

// setGroupsBack is the first attempt, which a failover of some topics makes before it responds. The warnings of a dry run have the same
// words, so that the command prints each once.
func (c *change) setGroupsBack(ctx context.Context, topics []*metadata.Topic) {
	var planned map[string]msg.LinkTopic
	if c.DryRun {
		planned = c.planFailover(topics)
	}
	attempt, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	groups, err := c.m.setBack(attempt, &c.link, planned)
	var changed []string
	for _, g := range groups {
		if g.Changed {
			changed = append(changed, g.Name)
		}
		if len(g.Old) > 0 {
			c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("the failover sets group %q back; if it has moved here and is no test, "+
				"stop it afterwards, and %s", g.Name, describeReset(g.Name, g.Old)))
		}
	}
	if changed != nil {
		c.say("set back to the offsets of the source: group %s", importer.SomeOf(changed))
	}
	if err != nil {
		c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("groups that a test has advanced here are set back when they respond; "+
			"start them once `troupe link status` shows no problem: %v", err))
	}
	c.warnOfMembers(ctx, groups, topics)
}

// warnOfMembers names the groups whose members undo the set-back: they keep their position, and commit it. No response of a coordinator
// makes all clients fetch their offsets again. The workers of a share group have no position.
func (c *change) warnOfMembers(ctx context.Context, groups []importer.GroupSetBack, topics []*metadata.Topic) {
	groups = slices.DeleteFunc(groups, func(g importer.GroupSetBack) bool { return g.Share })
	if len(groups) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r := readers{topics: map[string]bool{}}
	for _, t := range topics {
		r.topics[t.Name] = true
	}
	if err := r.connectAndFind(ctx, c.m.o.Connect); err != nil {
		c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("the list of groups with members here may be incomplete: %v", err))
	}
	for _, g := range groups {
		running, starts := r.groups[g.Name], kadm.Offsets{}
		for _, t := range topics {
			if !slices.Contains(running.Topics, t.Name) {
				continue
			}
			for p := range int32(len(t.Partitions)) {
				starts.AddOffset(t.Name, p, g.Source[t.Name][p].At, -1) // 0 if the source has none, which skips nothing
			}
		}
		if len(starts) > 0 {
			c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("group %q HAS MEMBERS HERE, which keep their position and commit it: %s; "+
				"if they are a test, the application would skip what they read: stop them, and after the failover %s", g.Name,
				someOf(slices.Compact(slices.Sorted(slices.Values(running.Clients)))), describeReset(g.Name, starts)))
		}
	}
}

func describeReset(group string, offsets kadm.Offsets) string {
	return fmt.Sprintf("give these lines to %s:\n%s", shellword.Command("troupe group reset", group, "--from-file", "FILE", "--execute"),
		strings.Join(offsetLines(offsets), "\n"))
}

func offsetLines(offsets kadm.Offsets) (lines []string) {
	for _, o := range offsets.Sorted() {
		lines = append(lines, fmt.Sprintf("%s,%d,%d", o.Topic, o.Partition, o.At))
	}
	return lines
}

// setGroupsBack repeats that attempt until all groups have responded.
func (r *runner) setGroupsBack(ctx context.Context, link *msg.ClusterLink) {
	m := r.manager
	for len(openedByFailover(m.image(), link)) > 0 && clock.Sleep(ctx, m.clock, retryPause) {
		if !m.coordinates() {
			r.setProblem("offsets", nil)
			continue
		}
		groups, err := m.setBack(ctx, link, nil)
		for _, g := range groups {
			if g.Changed {
				r.log.Info().Str("group", g.Name).Strs("old_offsets", offsetLines(g.Old)).
					Msg("set a group back to the offsets of the source after a failover")
			}
		}
		if ctx.Err() == nil {
			r.setProblem("offsets", err)
		}
		if err == nil {
			return
		}
	}
}
