package consume

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// remoteSession is a session whose member has fetched from both partitions of a topic, whose leaders are on other
// nodes.
type remoteSession struct {
	*testing.T
	*session
	now       time.Time
	tokens    map[int32]int64 // of the last fetch, by partition
	delivered []string
	failures  []*model.Error
}

func newRemoteSession(t *testing.T) *remoteSession {
	f := &remoteSession{T: t, now: time.UnixMilli(1_700_000_000_000), tokens: map[int32]int64{}}
	f.session = newSession(&Consumers{}, memberKey{"g", "m"}, nil, 1)
	f.reset()
	f.member = member.New(f.now, "g", "m", "")
	f.member.Pull(f.now, &model.PullRequest{
		Membership: model.Membership{Member: "m", Topics: []string{"t"}}, MaxBytes: model.MaxWindowBytes, WaitMillis: 30_000,
	}, "_INBOX.m")
	f.executeEffects()
	return f
}

// executeEffects executes the member's effects.
func (f *remoteSession) executeEffects() {
	for all := f.member.Effects(); len(all) > 0; all = f.member.Effects() {
		for _, e := range all {
			switch e := e.(type) {
			case member.Heartbeat:
				e.Request.NewEpoch, e.Request.Interval = 1, time.Hour
				e.Request.Assignment = &[]msg.AssignedTopic{{Topic: testTopic, Name: "t", Partitions: []int32{0, 1}}}
				f.member.HeartbeatAnswered(f.now, e.Request, nil)
			case member.FetchOffsets:
				for i := range e.Request.Offsets {
					e.Request.Offsets[i].Offset = 0
				}
				f.member.OffsetsFetched(f.now, e.Request, nil)
			case member.Fetch:
				f.tokens[e.Place.Partition] = e.Token
				f.member.Waiting(f.now, e.Token, false)
			case member.Deliver:
				f.delivered = append(f.delivered, string(e.Record.Value[:1]))
			case member.SendStatus:
				f.failures = append(f.failures, e.Status.Error)
			}
		}
	}
}

// receiveParts passes the given parts of a fetch's answer to the session.
func (f *remoteSession) receiveParts(token int64, batch record.Batch, pieces ...int) {
	third := len(batch) / 3
	for _, n := range pieces {
		a := &remoteAnswer{token: token, continues: n < 2, run: msg.Run{Next: batch.LastOffset() + 1, Count: 1}}
		if a.run.Bytes = batch[n*third:]; a.continues {
			a.run.Bytes = a.run.Bytes[:third]
		}
		a.run.Bytes = bytes.Clone(a.run.Bytes)
		f.receiveAnswer(f.now, a)
		f.executeEffects()
	}
}

// advance moves the time forward.
func (f *remoteSession) advance(d time.Duration) {
	f.now = f.now.Add(d)
	f.member.Tick(f.now)
	f.executeEffects()
}

func large(first byte) record.Batch {
	return record.Build([]record.Record{{Value: append([]byte{first}, make([]byte, 1000)...)}}, time.UnixMilli(1))
}

// A session buffers one split batch at a time, even if several leaders send some. It fetches the others again.
func TestOnlyOneSplitBatchIsBuffered(t *testing.T) {
	f := newRemoteSession(t)
	first, second := f.tokens[0], f.tokens[1]
	f.receiveParts(first, large('a'), 0)
	f.receiveParts(second, large('b'), 0, 1, 2)
	if f.pieces.token != first || len(f.pieces.bytes) > len(large('a')) || len(f.delivered) > 0 {
		t.Errorf("%d bytes are held, of %d; delivered: %q", len(f.pieces.bytes), f.pieces.token, f.delivered)
	}
	f.receiveParts(first, large('a'), 1, 2)
	f.advance(time.Second)
	if f.tokens[1] == second {
		t.Fatal("what there was no room for is not asked for again")
	}
	f.receiveParts(f.tokens[1], large('b'), 0, 1, 2)
	if !slices.Equal(f.delivered, []string{"a", "b"}) || f.pieces.token != 0 {
		t.Errorf("delivered: %q", f.delivered)
	}
}

// A leader that dies in the middle of a batch does not block other partitions for long.
func TestIncompleteBatchTimesOut(t *testing.T) {
	f := newRemoteSession(t)
	f.receiveParts(f.tokens[0], large('a'), 0, 1)
	f.now = f.now.Add(piecesTimeout)
	f.receiveParts(f.tokens[1], large('b'), 0, 1, 2)
	if !slices.Equal(f.delivered, []string{"b"}) {
		t.Errorf("delivered: %q", f.delivered)
	}
}

// A batch with a lost part is fetched again, and not reported as corrupt.
func TestBatchWithLostPartIsFetchedAgain(t *testing.T) {
	for _, pieces := range [][]int{{0, 2}, {1, 2}, {2}} {
		f := newRemoteSession(t)
		asked := f.tokens[0]
		f.receiveParts(asked, large('a'), pieces...)
		f.advance(100 * time.Millisecond)
		if f.tokens[0] == asked {
			t.Fatalf("%v: it is not asked for again", pieces)
		}
		f.receiveParts(f.tokens[0], large('a'), 0, 1, 2)
		if !slices.Equal(f.delivered, []string{"a"}) || len(f.failures) > 0 && f.failures[0] != nil {
			t.Errorf("%v: delivered %q, and said %v", pieces, f.delivered, f.failures)
		}
	}
}
