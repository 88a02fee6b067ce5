package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

// CheckNobodyWaits is for a restore whose groups are not known yet. It fails if a member of any group subscribes to the new topic.
func CheckNobodyWaits(ctx context.Context, cl *kgo.Client, topic string) error {
	if all, err := kadm.NewClient(cl).ListTopics(ctx, topic); err == nil && all.Has(topic) {
		return nil // the restore fails for that reason
	}
	listed, _ := kafkaclient.AllGroups(ctx, cl) // a coordinator that is down must not hold up a recovery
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
		if slices.ContainsFunc(described[name].Members, func(m anygroup.Member) bool { return slices.Contains(m.Topics, topic) }) {
			return fmt.Errorf("group %s has members that wait for topic %s, and would read it before its offsets are restored; nothing "+
				"was created; stop them first: `%s` shows them", name, topic, shellword.Command("troupe group describe", name))
		}
	}
	return nil
}
