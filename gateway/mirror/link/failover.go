package link

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// failover opens copies to producers. It does not depend on the source, and needs no node but those of the metadata log's majority.
func (c *change) failover(ctx context.Context) error {
	status := c.m.statusOf(c.image, &c.link)
	status.Warnings = append(status.Warnings, c.m.gapWarnings(ctx, c.image, &c.link)...)
	chosen, err := c.chooseTopics(status.Topics)
	if err != nil {
		return err
	}
	c.out.Topics, c.out.Changes, c.out.Warnings = chosen, []string{}, warningsOf(status)
	c.out.TopicsAgeSeconds = status.TopicsAgeSeconds
	whole := c.Topics == nil && !c.link.FailedOver
	if len(chosen) == 0 && !whole {
		return nil
	}
	if err := c.checkFailover(ctx, chosen); err != nil {
		return err
	}
	if whole {
		c.link.FailedOver = true
		c.say("stop link %s", c.link.Name)
	}
	if len(chosen) > topicsPerChange && !c.DryRun {
		chosen, c.out.Pending = chosen[:topicsPerChange], "more topics have to be opened"
	}
	var topics []*metadata.Topic
	for _, s := range chosen {
		t, _ := c.image.Topic(s.Topic)
		topics = append(topics, t)
	}
	if len(topics) > 0 {
		c.say("open to producers: %s", someOf(namesOf(topics)))
	}
	c.reserveSchemaIDs(ctx, chosen)
	if c.DryRun {
		c.setGroupsBack(ctx, topics)
		return nil
	}
	positions, _ := c.m.positions(topics) // of a partition without a leader, no offset is known to be shared
	var configs []msg.LinkedConfigs
	var now int64
	if c.image.Level() >= metadata.SetBackLevel {
		now = c.m.clock.Now().UnixMilli()
	}
	for n, s := range chosen {
		switch s.State {
		case linkapi.Closed: // the other cluster was lost during a switchover, or an undo is given up
			configs = append(configs, c.reopenTopic(s.Topic))
		case linkapi.Failed:
			configs = append(configs, c.openTopic(topics[n], nil, now))
		default:
			opened := c.openTopic(topics[n], endsOf(positions[n]), now)
			if slices.ContainsFunc(positions[n], func(at msg.Position) bool { return at.End < 0 }) {
				delete(opened.Configs, msg.ImportEndsConfig) // without a leader, the end of the copy is unknown
			}
			configs = append(configs, opened)
		}
	}
	if err := c.store(ctx, configs); err != nil {
		return err
	}
	c.setGroupsBack(ctx, topics)
	return nil
}

// warningsOf says what a failover loses beyond the lag of its topics.
func warningsOf(s *linkapi.Status) (warnings []string) {
	if s.State == linkapi.Paused {
		warnings = append(warnings, "the link is paused: the copies lack all that the source has got since")
	}
	for _, t := range s.Topics {
		if t.State == linkapi.Failed {
			warnings = append(warnings, fmt.Sprintf("topic %s has failed, and the offsets of all groups may be as old as that: %s", t.Topic,
				t.Failure))
		}
	}
	if s.State != linkapi.FailedOver {
		warnings = append(warnings, "these lack what the source has changed since they were last copied: "+
			strings.Join(kinds.With(kinds.Failover, kinds.Lagging), "; "))
	}
	return slices.Concat(warnings, s.Problems, s.Warnings)
}

// chooseTopics returns the requested topics that are not open yet.
func (c *change) chooseTopics(all []linkapi.TopicStatus) (chosen []linkapi.TopicStatus, err error) {
	if c.Topics != nil && len(c.Topics) == 0 {
		return nil, invalid("the list of topics is empty: leave it out for all")
	}
	unknown := map[string]bool{}
	for _, name := range c.Topics {
		unknown[name] = true
	}
	for _, t := range all {
		if c.Topics != nil && !unknown[t.Topic] || t.ID == (msg.TopicID{}) && t.State != linkapi.Rewinding {
			continue
		}
		if delete(unknown, t.Topic); t.State == linkapi.Rewinding {
			return nil, rejected("topic %s is being rebuilt by a failback: try again when `troupe link status` shows it following", t.Topic)
		}
		if t.State != linkapi.FailedOver {
			chosen = append(chosen, t)
		}
	}
	if missing := slices.DeleteFunc(slices.Clone(c.Topics), func(name string) bool { return !unknown[name] }); len(missing) > 0 {
		return nil, rejected("link %s has no copy named %s; nothing was changed", c.link.Name, someOf(missing))
	}
	return chosen, nil
}

// openTopic notes that a copy has failed over, and returns its configs. It keeps its origin.
func (c *change) openTopic(t *metadata.Topic, shared []int64, failoverTime int64) msg.LinkedConfigs {
	c.link.Topics[t.Name] = msg.LinkTopic{State: msg.TopicFailedOver, ID: t.ID, Shared: shared, FailoverTime: failoverTime}
	origin := c.image.Overrides(msg.TopicResource, t.Name)[msg.ImportSourceConfig]
	opened := msg.LinkedConfigs{ID: t.ID, Configs: map[string]string{msg.ImportSourceConfig: origin}}
	kinds.NoteHistoryStarts(c.image, opened.Configs, shared)
	return opened
}

// reopenTopic forgets that a topic is closed, and returns the configs that it had before.
func (c *change) reopenTopic(name string) msg.LinkedConfigs {
	entry := c.link.Topics[name]
	delete(c.link.Topics, name)
	if isUndoing(entry) {
		c.link.Topics[name] = msg.LinkTopic{State: msg.TopicFailedOver, ID: entry.ID, Shared: entry.Shared,
			FailoverTime: entry.FailoverTime}
	}
	return msg.LinkedConfigs{ID: entry.ID, Configs: entry.Configs}
}

// topicsAtOnce is how many topics are asked for their positions at the same time.
const topicsAtOnce = 16

// positions returns where the partitions of topics stand, and the first error.
func (m *Manager) positions(topics []*metadata.Topic) ([][]msg.Position, error) {
	all := make([][]msg.Position, len(topics))
	var requests errgroup.Group
	requests.SetLimit(topicsAtOnce)
	for n, t := range topics {
		requests.Go(func() (err error) {
			all[n], err = m.o.Admin.Positions(t)
			return err
		})
	}
	return all, requests.Wait()
}

func endsOf(positions []msg.Position) []int64 {
	ends := make([]int64, len(positions))
	for p, at := range positions {
		ends[p] = max(at.End, 0)
	}
	return ends
}
