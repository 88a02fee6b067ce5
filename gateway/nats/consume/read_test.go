package consume

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

func TestPullReadsALargeFrameWithTheMemoryOfItsCaller(t *testing.T) {
	w := newTestNode(t)
	w.assigned = []msg.AssignedTopic{{Topic: testTopic, Name: "t", Partitions: []int32{0}}}
	w.partition.mu.Lock()
	w.partition.frame = 100 << 20
	w.partition.mu.Unlock()
	w.partition.append(record.BuildTimed([]record.Record{{Value: []byte("a")}}))
	defer w.exhaustMemory()()
	sub, err := w.conn.SubscribeSync("_INBOX.x")
	if err != nil || w.conn.FlushTimeout(patience) != nil {
		t.Fatalf("subscribing: got %v and %v, want no error", err, w.conn.LastError())
	}
	w.broker.Groups().Serve(&groups.Request{
		From: unauthenticated, Group: "g", Verb: model.VerbPull, Out: output{w.api}, Reply: sub.Subject,
		Lent: fetch.Lend(new(budget.Reservation), 0),
		Body: &model.PullRequest{Membership: model.Membership{Member: "m", Topics: []string{"t"}, Reset: model.FromEarliest},
			WaitMillis: 30_000},
	})
	if m := w.next(sub); string(m.Data) != "a" {
		t.Errorf("got %q, want the record", m.Data)
	}
}
