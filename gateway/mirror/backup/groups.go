package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"sort"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// Group has the offsets that a consumer group had committed in the topic when the backup began.
type Group struct {
	Group   string   `json:"group"`
	Offsets []Offset `json:"offsets"`
	// Configs is missing in backups of earlier releases.
	Configs map[string]string `json:"configs,omitempty"`
}

// Offset is the offset of a group in one partition.
type Offset struct {
	Partition int32  `json:"partition"`
	At        int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// readGroups adds the offsets of all groups in the topic, as far as the client may see them.
func (b *backingUp) readGroups(ctx context.Context) error {
	listed, err := kafkaclient.AllGroups(ctx, b.Client)
	if err != nil {
		return fmt.Errorf("listing the groups: %w", err)
	}
	if len(listed) == 0 && b.hidesAllGroups(ctx) {
		b.lacks("the backup has no offsets, since you see no group: you need describe on the topic's groups or, if it has none, on "+
			"the groups with the prefix %s", b.backup.Topic)
	}
	if err := b.readShareGroups(ctx, listed); err != nil {
		return err
	}
	maps.DeleteFunc(listed, func(_ string, g kadm.ListedGroup) bool { return g.ProtocolType == overview.ShareType })
	b.backup.Groups, err = groupsOf(ctx, b.admin, listed, b.backup.Topic)
	for n := range b.backup.Groups {
		g := &b.backup.Groups[n]
		if g.Configs, err = b.readGroupConfigs(ctx, "group", g.Group); err != nil { // Kafka has none before 4.0
			fmt.Fprintf(b.Says, "the backup may lack configs of consumer groups: %v\n", err)
			return nil
		}
	}
	return err
}

// hidesAllGroups is for an empty list of groups. It reports whether the client may describe neither the cluster nor a group that is named
// after the topic, as a team may with the ACLs of its prefix.
func (b *backingUp) hidesAllGroups(ctx context.Context) bool {
	if limited, _ := kafkaclient.MayHideGroups(ctx, b.Client); !limited { // Kafka before 2.8 does not tell
		return false
	}
	_, err := b.admin.FetchOffsets(ctx, b.backup.Topic+"-"+rand.Text())
	return errors.Is(err, kerr.GroupAuthorizationFailed)
}

// groupsOf returns the committed offsets of consumer groups in a topic.
func groupsOf(ctx context.Context, admin *kadm.Client, listed kadm.ListedGroups, topic string) ([]Group, error) {
	var all []Group
	for name, r := range admin.FetchManyOffsets(ctx, listed.Groups()...) {
		if r.Err != nil {
			return nil, fmt.Errorf("requesting the offsets of group %s: %w", name, r.Err)
		}
		g := Group{Group: name}
		for _, o := range r.Fetched[topic] {
			if o.Err != nil {
				return nil, fmt.Errorf("requesting the offset of group %s in partition %d: %w", name, o.Partition, o.Err)
			}
			if o.At >= 0 {
				g.Offsets = append(g.Offsets, Offset{o.Partition, o.At, o.Metadata})
			}
		}
		if len(g.Offsets) > 0 {
			sort.Slice(g.Offsets, func(i, j int) bool { return g.Offsets[i].Partition < g.Offsets[j].Partition })
			all = append(all, g)
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Group < all[j].Group })
	return all, nil
}

// limitGroups moves offsets that are beyond the end of the backup there.
func (b *Backup) limitGroups() {
	limit := func(offsets []Offset) {
		for i, o := range offsets {
			if int(o.Partition) < len(b.Partitions) {
				offsets[i].At = min(o.At, b.Partitions[o.Partition].End)
			}
		}
	}
	for _, g := range b.Groups {
		limit(g.Offsets)
	}
	for _, g := range b.ShareGroups {
		limit(g.Offsets)
	}
}

// restoreGroups commits the offsets of the backup in the new topic. The groups must have no members.
func (r *restoring) restoreGroups(ctx context.Context) error {
	if !r.Groups {
		if n := len(r.backup.Groups) + len(r.backup.ShareGroups); n > 0 && !r.Quiet {
			fmt.Fprintf(r.Says, "groups whose offsets and configs are restored only with --groups: %d\n", n)
		}
		return nil
	}
	var failed error
	for _, g := range r.backup.ShareGroups {
		failed = errors.Join(failed, g.Restore(ctx, r.Options, r.Name))
	}
	for _, g := range r.backup.Groups {
		failed = errors.Join(failed, g.Restore(ctx, r.Options, r.Name))
	}
	if failed != nil {
		return fmt.Errorf("topic %s is restored, but not all groups: %w", r.Name, failed)
	}
	return nil
}

// Restore commits the group's offsets in a topic, and sets the configs that it lacks. The group must have no members.
func (g Group) Restore(ctx context.Context, o Options, topic string) error {
	offsets := kadm.Offsets{}
	for _, at := range g.Offsets {
		offsets.Add(kadm.Offset{Topic: topic, Partition: at.Partition, At: at.At, LeaderEpoch: -1, Metadata: at.Metadata})
	}
	committed, err := kadm.NewClient(o.Client).CommitOffsets(ctx, g.Group, offsets)
	if err == nil {
		err = committed.Error()
	}
	if err != nil {
		return fmt.Errorf("committing the offsets of group %s, which must have no members: %w", g.Group, err)
	}
	if err := o.restoreConfigs(ctx, g.Group, g.Configs); err != nil { // its offsets need no permission for that
		fmt.Fprintf(o.Says, "warning: group %q has its offsets, but not all configs, which `troupe group alter` sets: %v\n", g.Group, err)
	}
	return nil
}
