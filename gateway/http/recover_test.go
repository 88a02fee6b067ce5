package http

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// scheduledLeaders has the time from which node 2 leads each partition.
type scheduledLeaders map[int32]time.Time

func (s scheduledLeaders) Leadership(id msg.TopicPartition) (msg.Leadership, bool) {
	if from, elects := s[id.Partition]; elects && !time.Now().Before(from) {
		return msg.Leadership{Leader: 2}, true
	}
	return msg.Leadership{Leader: msg.NoNode}, false
}

// Three partitions have no leader, and replicas on the nodes 1 to 3, of which the last is fenced. They are recovered in turn.
func TestForcedRecoveriesShareOneBoundedWaitForElections(t *testing.T) {
	register := func(directory, incarnation string) metadata.Record {
		return metadata.NodeRegistered{Registration: msg.Registration{ID: 2, Directory: directory, Incarnation: incarnation}}
	}
	type outcome struct {
		err    error
		second int
	}
	for name, tt := range map[string]struct {
		elects map[int32]time.Duration
		// before has the changes before the request for a partition.
		before map[int]metadata.Record
		want   []outcome
	}{
		"no majority runs":   {before: map[int]metadata.Record{0: metadata.NodeFenced{Node: 2}}, want: []outcome{{nil, 0}}},
		"a disk is replaced": {before: map[int]metadata.Record{0: register("new", "")}, want: []outcome{{nil, 0}}},
		"none elects":        {want: []outcome{{nil, 10}, {nil, 10}, {nil, 10}}},
		"a node restarts":    {before: map[int]metadata.Record{1: register("d", "next")}, want: []outcome{{nil, 10}, {nil, 20}, {nil, 20}}},
		"it elects":          {elects: map[int32]time.Duration{0: 3 * time.Second}, want: []outcome{{kerr.ElectionNotNeeded, 3}}},
		"another elects": {elects: map[int32]time.Duration{2: 9 * time.Second},
			want: []outcome{{kerr.LeaderNotAvailable, 12}, {nil, 19}, {kerr.ElectionNotNeeded, 19}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, id, leaders, begun := newController(t), msg.TopicID{9}, scheduledLeaders{}, time.Now()
			c.image = metadatatest.From(t, c.image).Topic("t", id, 3, 1, 2, 3).Image()
			for number, after := range tt.elects {
				leaders[number] = begun.Add(after)
			}
			o := c.client().Options
			o.Directory, o.Clock = leaders, clock.System()
			var a administration
			var got []outcome
			for number := range tt.want {
				if change := tt.before[number]; change != nil {
					c.apply(change)
				}
				q := httptest.NewRequest("POST", "/?node=1", nil)
				q.SetPathValue("topic", "t")
				q.SetPathValue("number", fmt.Sprint(number))
				_, err := a.recoverUnsafe(admin.New(o), q)
				if err == nil {
					leaders[int32(number)] = time.Now()
				}
				got = append(got, outcome{kerr.ErrorForCode(msg.Code(err)), int(time.Since(begun).Seconds())})
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("%s: got %v, want %v", name, got, tt.want)
			}
		})
	}
}
