package link

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// These steps of a reversal run in the target of the link that is reversed.

// checkTarget checks that this cluster is the target of the handover, and that its link comes from the source.
func (c *change) checkTarget() error {
	switch h := c.Handover; {
	case c.image.ClusterID() != h.Target:
		return rejected("this is cluster %s, and the link's target is %s: check --operator and --source-operator", c.image.ClusterID(),
			h.Target)
	case c.exists() && (c.link.SourceCluster != h.Source || c.link.Settings.Prefix != ""):
		return rejected("link %s has a prefix, or does not copy from cluster %s", c.link.Name, h.Source)
	}
	return nil
}

func (c *change) isOpen(p linkapi.Point) bool {
	entry := c.link.Topics[p.Topic]
	return entry.State == msg.TopicFailedOver && entry.ID == p.ID
}

func (c *change) promote(ctx context.Context) (err error) {
	if err := c.checkTarget(); err != nil {
		return err
	}
	points := slices.DeleteFunc(slices.Clone(c.Handover.Topics), c.isOpen)
	if len(points) == 0 && c.DryRun && !c.Handover.Planned {
		c.out.Checked = true
		return c.checkLosses(c.sourceInUse(ctx))
	}
	if len(points) == 0 {
		c.recoverSchemas(ctx)
		return nil
	}
	if c.DryRun { // before the source is closed
		_, err := c.m.o.Admin.AskLink(c.m.coordinator(), msg.AskLink{Name: c.link.Name, Trial: true})
		if errors.Is(err, kerr.PolicyViolation) {
			return err
		}
		c.out.Warnings = c.linkWarnings()
		return c.checkSwitchover(ctx, points)
	}
	// Once a topic is open, abort fails, so the source stays closed.
	if len(points) == len(c.Handover.Topics) && c.link.Version != c.Handover.Version {
		return rejected("link %s was changed during the switchover", c.link.Name)
	}
	var topics []*metadata.Topic
	ends := map[string][]int64{}
	for _, p := range points {
		t, exists := c.image.TopicByID(p.ID)
		if !exists || t.Name != p.Topic || linkOf(c.image, t.Name) != c.link.Name || len(p.Ends) < len(t.Partitions) {
			return rejected("topic %s is no longer the copy of that in the source", p.Topic)
		}
		topics, ends[p.Topic] = append(topics, t), p.Ends
	}
	c.out.Pending, err = c.await(ctx, func() (string, error) { return c.lagging(topics, ends) })
	if err != nil || c.out.Pending != "" {
		return err
	}
	if _, err := c.m.o.Admin.AskLink(c.m.coordinator(), msg.AskLink{Name: c.link.Name, Ends: ends}); err != nil {
		c.out.Pending = fmt.Sprintf("the state beside the records is not equal yet: %v", err)
		return nil
	}
	c.out.Warnings = c.linkWarnings()
	if len(points) == len(c.Handover.Topics) && !c.isMove() { // a consumer may have started here since the dry run
		if err := c.checkLosses(c.busyGroups(ctx, points)); err != nil {
			return err
		}
	}
	if len(topics) > topicsPerChange {
		topics, c.out.Pending = topics[:topicsPerChange], "more topics have to be opened"
	}
	var configs []msg.LinkedConfigs
	for _, t := range topics {
		configs = append(configs, c.openTopic(t, ends[t.Name], 0))
	}
	c.out.Changes = []string{"open to producers here: " + someOf(namesOf(topics))}
	return c.store(ctx, configs)
}

// linkWarnings names what the link does not carry.
func (c *change) linkWarnings() []string {
	return c.m.statusOf(c.image, &c.link).Warnings
}

// lagging names a partition that has not reached its end, or has not been compared with the source since.
func (c *change) lagging(topics []*metadata.Topic, ends map[string][]int64) (string, error) {
	progress := c.m.gather(msg.AskLink{Name: c.link.Name}).progress()
	for _, t := range topics {
		for p, end := range ends[t.Name] {
			switch at, known := progress[place{t.Name, int32(p)}]; {
			case !known || at.Stale || p >= len(t.Partitions):
				return fmt.Sprintf("no node copies %s:%d yet", t.Name, p), nil
			case at.Failure != "":
				return "", rejected("%s", at.Failure)
			case at.Next != end:
				return fmt.Sprintf("%s:%d is at offset %d of %d", t.Name, p, at.Next, end), nil
			case !at.Checked:
				return fmt.Sprintf("%s:%d is being compared with the source", t.Name, p), nil
			}
		}
	}
	return "", nil
}

// abort stores the link unchanged, which gives it another version.
func (c *change) abort(ctx context.Context) error {
	if err := c.checkTarget(); err != nil {
		return err
	}
	if n := slices.IndexFunc(c.Handover.Topics, c.isOpen); n >= 0 {
		return rejected("topic %s takes producers here already, so the switchover can only be finished: run the command again",
			c.Handover.Topics[n].Topic)
	}
	if c.DryRun && len(c.Handover.Topics) == 0 {
		if err := c.checkConnection(ctx); err != nil {
			return rejected("%v; if its credentials have changed, run `troupe link rotate %s --from-config FILE`", err, c.link.Name)
		}
	}
	return c.store(ctx, nil)
}

func (c *change) release(ctx context.Context) error {
	if err := c.checkTarget(); err != nil {
		return err
	}
	if !c.exists() {
		return c.releaseRules(ctx, c.Handover.Source)
	}
	for _, p := range c.Handover.Topics {
		if c.isOpen(p) {
			delete(c.link.Topics, p.Topic)
		}
	}
	if len(c.link.Topics) > 0 || len(copiesOf(c.image, &c.link)) > 0 {
		c.out.Changes = []string{fmt.Sprintf("keep link %s here for its other topics", c.link.Name)}
		return c.store(ctx, nil)
	}
	c.out.Changes = []string{fmt.Sprintf("delete link %s here", c.link.Name)}
	return c.remove(ctx)
}
