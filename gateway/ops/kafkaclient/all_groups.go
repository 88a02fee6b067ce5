package kafkaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// electionWait is how long AllGroups waits for coordinators to be elected.
const electionWait = 15 * time.Second

// AllGroups lists the groups of a cluster, for callers that act on a group's absence. ListGroups alone omits, without an error, the groups
// of a coordinator that has no leader or is changing it. With an error, AllGroups returns the groups that it has got.
func AllGroups(ctx context.Context, client *kgo.Client) (kadm.ListedGroups, error) {
	c := clock.System()
	for pause, late := 20*time.Millisecond, c.Now().Add(electionWait); ; pause = min(2*pause, time.Second) {
		l := groupList{groups: kadm.ListedGroups{}, responded: map[int32]bool{}, covered: map[int]bool{}}
		err := l.request(ctx, client)
		if !errors.Is(err, kerr.CoordinatorNotAvailable) || c.Now().After(late) || !clock.Sleep(ctx, c, pause) {
			return l.groups, err
		}
	}
}

// groupList joins the responses of all brokers.
type groupList struct {
	groups    kadm.ListedGroups
	responded map[int32]bool
	// covered tells for each coordinator whether a response has its groups. tagged counts the responses that say so.
	covered map[int]bool
	tagged  int
}

func (l *groupList) request(ctx context.Context, client *kgo.Client) (err error) {
	q := kmsg.NewPtrListGroupsRequest()
	q.UnknownTags.Set(model.CoverageTag, nil)
	for _, shard := range client.RequestSharded(ctx, q) {
		err = cmp.Or(err, l.add(shard))
	}
	if err != nil {
		return err
	}
	if l.tagged < len(l.responded) {
		return l.checkLeaders(ctx, client)
	}
	for p := range len(l.covered) {
		if !l.covered[p] {
			return errUnlisted(p)
		}
	}
	return nil
}

func (l *groupList) add(shard kgo.ResponseShard) error {
	if shard.Err != nil {
		return shard.Err
	}
	r := shard.Resp.(*kmsg.ListGroupsResponse)
	for _, g := range r.Groups {
		l.groups[g.Group] = kadm.ListedGroup{Coordinator: shard.Meta.NodeID, Group: g.Group, ProtocolType: g.ProtocolType,
			State: g.GroupState}
	}
	l.responded[shard.Meta.NodeID] = true
	r.UnknownTags.Each(func(tag uint32, covered []byte) {
		if tag == model.CoverageTag {
			l.tagged++
			for p, is := range covered {
				l.covered[p] = l.covered[p] || is == 1
			}
		}
	})
	return kerr.ErrorForCode(r.ErrorCode)
}

// checkLeaders is for brokers that don't know the tag. It finds coordinators that are offline, if the user may describe their topic.
func (l *groupList) checkLeaders(ctx context.Context, client *kgo.Client) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(msg.OffsetsTopic)}}
	r, err := q.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if !l.responded[p.Leader] {
				return errUnlisted(int(p.Partition))
			}
		}
	}
	return nil
}

func errUnlisted(partition int) error {
	return SayWhy(kerr.CoordinatorNotAvailable,
		fmt.Sprintf("no broker lists the groups of %s:%d; try again when that partition has a leader", msg.OffsetsTopic, partition))
}
