package link

import (
	"context"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// On an application's way back (gateway/mirror/waves), this cluster does what the former source does in a failback. The link that holds
// its topics meanwhile is paused, selects nothing, and never connects. It leaves them as plain copies, which an import or a link continues.

// movesBack reports whether such a link holds a topic, which does not exist during a part of its rewind.
func (m *Manager) movesBack(topic string) bool {
	image := m.image()
	return slices.ContainsFunc(image.Links(), func(l *msg.ClusterLink) bool {
		return strings.HasPrefix(l.Name, linkapi.WayBackPrefix) && (stateOf(image, l, topic) != "" || linkOf(image, topic) == l.Name)
	})
}

func (c *change) checkWayBack() error {
	application, marked := strings.CutPrefix(c.link.Name, linkapi.WayBackPrefix)
	if !marked || !validName.MatchString(application) || c.DryRun {
		return invalid("this step of `troupe migrate back` has no dry run, and needs a link named %sAPPLICATION", linkapi.WayBackPrefix)
	}
	if c.image.ClusterID() != c.Handover.Source {
		return rejected("this is cluster %s, and the application is in %s: check --operator", c.image.ClusterID(), c.Handover.Source)
	}
	return c.checkSource()
}

// needsAllNodes reports whether closing waits for nodes that don't respond. An application's way back must work without them, so the word
// of the leaders has to do until the rewind. Should such a node lead before it learns of the closing, the command finds other ends.
func (c *change) needsAllNodes() bool {
	return !strings.HasPrefix(c.link.Name, linkapi.WayBackPrefix) || c.Handover == nil || c.Handover.Whole
}

// closeMoved closes topics to producers, and returns their ends once these are final.
func (c *change) closeMoved(ctx context.Context) error {
	if err := c.checkWayBack(); err != nil {
		return err
	}
	if c.Handover.Whole { // it only confirms: a failover may have opened the topics while the command was waiting
		return c.confirmClosed(ctx)
	}
	c.link.SourceCluster, c.link.Paused, c.link.Settings.Excluded = c.Handover.Target, true, []string{"*"}
	open, configs, err := c.closeTopics()
	if err != nil {
		return err
	}
	if len(open) > 0 {
		if err := c.store(ctx, configs); err != nil || c.out.Pending != "" {
			return err
		}
	}
	return c.confirmClosed(ctx)
}

func (c *change) confirmClosed(ctx context.Context) (err error) {
	c.out.Pending, err = c.await(ctx, c.drain)
	return err
}

// rewindMoved has the coordinator rewind the closed topics, and then deletes the link. A topic is rebuilt even if it has no records of its
// own: its new id ends what the link that has opened it remembers of it.
func (c *change) rewindMoved(ctx context.Context) error {
	if err := c.checkWayBack(); err != nil || !c.exists() {
		return err
	}
	closed := slices.DeleteFunc(slices.Clone(c.Handover.Topics), func(p linkapi.Point) bool {
		return c.link.Topics[p.Topic].State != msg.TopicClosed
	})
	var topics []*metadata.Topic
	for _, p := range closed {
		t, _ := c.image.Topic(p.Topic)
		topics = append(topics, t)
	}
	c.Handover.Whole = true // a fork must have all that any node has accepted
	c.out.Pending = c.unconfirmed(topics, c.link.Version)
	if c.out.Pending != "" {
		return nil
	}
	for n, p := range closed {
		entry := c.link.Topics[p.Topic]
		if len(p.Ends) == len(topics[n].Partitions) {
			entry.Shared = p.Ends
		}
		entry.State, entry.Origin, entry.Fork = msg.TopicRewinding, originOf(c.Handover, &p), auth.FailbackForkName(p.Topic)
		c.link.Topics[p.Topic] = entry
	}
	if len(c.link.Topics) == 0 {
		return c.releaseCopies(ctx)
	}
	problems := c.m.statusOf(c.image, &c.link).Problems
	c.out.Pending = strings.Join(append([]string{"the copies are being rewound"}, problems...), "; ")
	if len(closed) == 0 {
		return nil
	}
	return c.store(ctx, nil)
}

func (c *change) releaseCopies(ctx context.Context) error {
	copies := copiesOf(c.image, &c.link)
	q := msg.AlterLink{Link: c.link, Delete: len(copies) <= topicsPerChange}
	for _, t := range copies[:min(len(copies), topicsPerChange)] {
		origin := c.image.Overrides(msg.TopicResource, t.Name)[msg.ImportSourceConfig]
		q.Topics = append(q.Topics,
			msg.LinkedConfigs{ID: t.ID, Configs: map[string]string{msg.StoredBatchesConfig: "true", msg.ImportSourceConfig: origin}})
	}
	c.out.Changes = []string{}
	if !q.Delete {
		c.out.Pending = "more topics have to be released"
		return c.decide(ctx, q)
	}
	for _, f := range c.link.Forks {
		c.say("keep what %s had here in %s, until you delete that", f.Topic, f.Fork)
	}
	slices.Sort(c.out.Changes)
	return c.decide(ctx, q)
}
