package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

// CheckNobodyWaits is for a restore whose groups are not known yet. It fails if the members of any group may wait for the new topic.
func CheckNobodyWaits(ctx context.Context, cl *kgo.Client, topic string) error {
	if all, err := kadm.NewClient(cl).ListTopics(ctx, topic); err == nil && all.Has(topic) {
		return nil // the restore fails for that reason
	}
	listed, _ := kafkaclient.AllGroups(ctx, cl) // a coordinator that is down must not hold up a recovery
	// The members of other protocols, such as Kafka Connect's, read no topics.
	maps.DeleteFunc(listed, func(_ string, g kadm.ListedGroup) bool {
		return !slices.Contains([]string{"consumer", anygroup.Share, anygroup.Streams}, g.ProtocolType)
	})
	return checkNoMemberWaits(ctx, cl, topic, listed.Groups())
}

// checkMembers fails if a group that gets its offsets would begin to read before that.
func (r *restoring) checkMembers(ctx context.Context) error {
	if !r.Groups {
		return nil
	}
	var names []string
	for _, g := range r.backup.Groups {
		names = append(names, g.Group)
	}
	for _, g := range r.backup.ShareGroups {
		names = append(names, g.Group)
	}
	return checkNoMemberWaits(ctx, r.Client, r.Name, names)
}

// checkNoMemberWaits passes groups that read only other topics. These can get their offsets afterwards, once they have stopped.
func checkNoMemberWaits(ctx context.Context, cl *kgo.Client, topic string, groups []string) error {
	described := anygroup.Describe(ctx, cl, groups)
	for _, name := range groups {
		if mayWaitFor(topic, described[name].Members) {
			return fmt.Errorf("group %s has members that seem to wait for topic %s, and would read it before its offsets are restored; "+
				"nothing was created; stop them first: %s shows them", name, topic, shellword.Command("troupe group describe", name))
		}
	}
	return nil
}

// mayWaitFor includes a group that reads nothing, since franz-go and clients with a pattern subscribe only to topics that exist.
func mayWaitFor(topic string, members []anygroup.Member) bool {
	reads := slices.ContainsFunc(members, func(m anygroup.Member) bool { return len(m.Topics)+len(m.Assigned) > 0 })
	subscribes := slices.ContainsFunc(members, func(m anygroup.Member) bool { return slices.Contains(m.Topics, topic) })
	return subscribes || len(members) > 0 && !reads
}
