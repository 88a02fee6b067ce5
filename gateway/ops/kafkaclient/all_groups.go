package kafkaclient

import (
	"cmp"
	"context"
	"errors"
	"strings"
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
		listed, err := ListGroups(ctx, client)
		if !errors.Is(err, kerr.CoordinatorNotAvailable) || c.Now().After(late) || !clock.Sleep(ctx, c, pause) {
			all := kadm.ListedGroups{}
			for name, g := range listed {
				all[name] = g.ListedGroup
			}
			return all, err
		}
	}
}

// ListedGroup is a group with its type, which brokers before Kafka 3.8 leave empty.
type ListedGroup struct {
	kadm.ListedGroup
	Type string
}

// ListGroups is one attempt of AllGroups. It sends its request to all brokers at once.
func ListGroups(ctx context.Context, client *kgo.Client) (map[string]ListedGroup, error) {
	l := groupList{groups: map[string]ListedGroup{}, coverage: newCoverage(msg.OffsetsTopic, "groups")}
	err := l.request(ctx, client)
	return l.groups, err
}

// groupList joins the responses of all brokers.
type groupList struct {
	groups   map[string]ListedGroup
	coverage *coverage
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
	return l.coverage.check(ctx, client)
}

func (l *groupList) add(shard kgo.ResponseShard) error {
	if shard.Err != nil {
		return shard.Err
	}
	r := shard.Resp.(*kmsg.ListGroupsResponse)
	for _, g := range r.Groups {
		listed := kadm.ListedGroup{Coordinator: shard.Meta.NodeID, Group: g.Group, ProtocolType: g.ProtocolType, State: g.GroupState}
		l.groups[g.Group] = ListedGroup{listed, strings.ToLower(g.GroupType)}
	}
	l.coverage.add(shard.Meta.NodeID, &r.UnknownTags)
	return kerr.ErrorForCode(r.ErrorCode)
}
