package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// ShareGroup has the start offsets that a share group had in the topic when the backup began, and the configs that were set for it.
// Which records it had finished after these offsets is not known.
type ShareGroup struct {
	Group   string            `json:"group"`
	Offsets []Offset          `json:"offsets"`
	Configs map[string]string `json:"configs,omitempty"`
}

// readShareGroups adds those of the listed groups that are share groups and have read the topic.
func (b *backingUp) readShareGroups(ctx context.Context, listed kadm.ListedGroups) error {
	names := slices.DeleteFunc(listed.Groups(), func(name string) bool { return listed[name].ProtocolType != overview.ShareType })
	states := kafkaclient.ReadShareStates(ctx, b.Client, names)
	if err := kafkaclient.AddUnfetched(ctx, b.admin, states, func(topic string) bool { return topic == b.backup.Topic }); err != nil {
		return fmt.Errorf("looking up where share groups begin in new partitions: %w", err)
	}
	for _, name := range names {
		err := overview.ExplainAge(ctx, b.admin, kmsg.DescribeShareGroupOffsets, states[name].Err)
		if errors.Is(err, overview.ErrNoShareAPI) {
			b.lacks("the backup lacks the offsets of share group %q: %v", name, err)
			continue
		} else if err != nil {
			return fmt.Errorf("requesting the start offsets of group %s: %w", name, err)
		}
		g := ShareGroup{Group: name}
		for _, o := range states[name].Starts.Sorted() {
			if o.Topic == b.backup.Topic {
				g.Offsets = append(g.Offsets, Offset{Partition: o.Partition, At: o.At})
			}
		}
		if len(g.Offsets) == 0 {
			continue
		}
		if g.Configs, err = b.readGroupConfigs(ctx, "share group", g.Group); err != nil {
			return err
		}
		b.backup.ShareGroups = append(b.backup.ShareGroups, g)
	}
	return nil
}

// ErrGroupConfigs means that a share group has got its offsets.
var ErrGroupConfigs = errors.New("not all configs, which `troupe group alter` sets")

// Restore sets the group's start offsets in a topic, and the configs that it lacks. The group must have no members.
func (g ShareGroup) Restore(ctx context.Context, o Options, topic string) error {
	starts := kadm.Offsets{}
	for _, at := range g.Offsets {
		starts.Add(kadm.Offset{Topic: topic, Partition: at.Partition, At: at.At})
	}
	if err := overview.SetShareStarts(ctx, kadm.NewClient(o.Client), g.Group, starts); err != nil {
		return fmt.Errorf("setting the start offsets of share group %s, which must have no members: %w", g.Group, err)
	}
	fmt.Fprintf(o.Says, "share group %q continues at its start offsets; records that it had finished after them come again\n", g.Group)
	if err := o.restoreConfigs(ctx, g.Group, g.Configs); err != nil {
		return fmt.Errorf("share group %s has its offsets, but %w: %w", g.Group, ErrGroupConfigs, err)
	}
	return nil
}
