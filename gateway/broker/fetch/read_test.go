package fetch

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/test/fuzzing"
)

func at(offset int64) model.Start { return model.Start{Offset: &offset} }

// begin begins a read of t, and returns when nothing more happens without time.
func begin(r *Reader, c *auth.Client, q Request) (result chan Result, cancel func()) {
	result = make(chan Result, 1)
	q.Topic = cmp.Or(q.Topic, "t")
	cancel = r.Read(c, q, func(got Result) { result <- got })
	synctest.Wait()
	return result, cancel
}

// describe releases a result, and returns its error code, or else its offset, those of its batches, and the next one.
func describe(r Result) string {
	defer r.Release()
	if r.Err != nil {
		return model.ErrorOf(r.Err).Name
	}
	offsets, next := []int64{}, r.Status.Offset
	for run := range r.Runs() {
		for b := range run.Batches() {
			offsets = append(offsets, b.BaseOffset())
		}
		next = run.Next
	}
	return fmt.Sprint(r.Status.Offset, offsets, next)
}

func TestReadIsTheSameOnEveryNode(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		for _, attributes := range []byte{0, 0x10, 0, 0x30} {
			c.append(1, attributes)
		}
		c.change(func() { c.aborted = []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 1, LastOffset: 3}} })
		for i, one := range []struct {
			q    Request
			want string
		}{
			{Request{Start: at(0), MaxBytes: 1000}, "0 [0 1 2] 4"},
			{Request{Start: at(0), MaxBytes: 1000, Isolation: msg.ReadCommitted}, "0 [0 2] 4"},
			{Request{Start: at(0), MaxBytes: 1000, MaxRecords: 1}, "0 [0] 1"},
			{Request{Start: at(3), MaxBytes: 1000}, "3 [] 4"},
			{Request{Start: model.Start{From: model.FromEarliest}, MaxBytes: 1}, "0 [0] 1"},
			{Request{Start: model.Start{From: model.FromLatest}, MaxBytes: 1}, "4 [] 4"},
			{Request{Start: model.Start{Time: new(int64(102))}}, "2 [] 2"},
			{Request{Start: model.Start{Time: new(int64(200))}}, "4 [] 4"},
			{Request{Start: at(5)}, "OFFSET_OUT_OF_RANGE"},
			{Request{Start: model.Start{From: "a\x00b"}}, "INVALID_REQUEST"},
			{Request{Start: at(0), TopicID: msg.TopicID{9}}, "UNKNOWN_TOPIC_ID"},
			{Request{Start: at(0), Partition: 1}, "UNKNOWN_TOPIC_OR_PARTITION"},
			{Request{Start: at(0), Topic: msg.OffsetsTopic}, "INVALID_TOPIC_EXCEPTION"},
		} {
			result, _ := begin(r, ann, one.q)
			if got := describe(<-result); got != one.want {
				t.Errorf("read %d: got %s, want %s", i, got, one.want)
			}
		}
	})
}

func TestWaitEndsWithinASecondOfItsReason(t *testing.T) {
	enforce := metadata.ConfigSet{Resource: "broker", Key: "authorizer.mode", Value: "on"}
	for want, reason := range map[string]func(c *cluster, r *Reader, cancel func()){
		"0 [0] 1":                    func(c *cluster, _ *Reader, _ func()) { c.append(1, 0) },
		"0 [] 0":                     func(*cluster, *Reader, func()) { time.Sleep(time.Minute) },
		"REQUEST_TIMED_OUT":          func(_ *cluster, _ *Reader, cancel func()) { cancel() },
		"BROKER_NOT_AVAILABLE":       func(_ *cluster, r *Reader, _ func()) { r.Close() },
		"NOT_LEADER_OR_FOLLOWER":     func(c *cluster, _ *Reader, _ func()) { c.change(func() { c.leader = 3 }) },
		"TOPIC_AUTHORIZATION_FAILED": func(c *cluster, _ *Reader, _ func()) { c.authority.Apply(imageWith(t, enforce)) },
	} {
		onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
			result, cancel := begin(r, ann, Request{Start: model.Start{From: model.FromLatest}, MaxBytes: 1, Wait: time.Minute})
			if len(result) > 0 {
				t.Fatalf("got %s at once, want a wait", describe(<-result))
			}
			reason(c, r, cancel)
			select {
			case r := <-result:
				if got := describe(r); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			case <-time.After(time.Second):
				t.Errorf("got no result, want %s", want)
			}
			if want == "TOPIC_AUTHORIZATION_FAILED" {
				if result, _ := begin(r, ann, Request{Topic: "missing", Start: at(0)}); describe(<-result) != want {
					t.Errorf("got another result for a missing topic, want %s", want)
				}
			}
		})
	}
}

func TestErrorsNameTheirPartitionOnce(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		outOfRange, _ := begin(r, ann, Request{Start: at(5)})
		recreated, _ := begin(r, ann, Request{Start: at(0), TopicID: msg.TopicID{9}})
		moved, _ := begin(r, ann, Request{Start: at(0), MaxBytes: 1, Wait: time.Minute})
		c.change(func() { c.leader = 3 })
		unreachable, _ := begin(r, ann, Request{Start: at(0)})
		for i, result := range []chan Result{outOfRange, recreated, moved, unreachable} {
			if got := <-result; strings.Count(fmt.Sprint(got.Err), "partition 0 of t") != 1 {
				t.Errorf("read %d: got %v, want an error that names partition 0 of t once", i, got.Err)
			}
		}
	})
}

// The other node still has the topic in its metadata.
func TestWaitEndsWithTheDeletionOfItsTopic(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		var image atomic.Pointer[metadata.Image]
		image.Store(imageWith(t))
		c.nodes[1].o.Image = image.Load
		result, _ := begin(r, ann, Request{Start: at(0), MaxBytes: 1, Wait: time.Minute})
		image.Store(metadata.Empty())
		c.change(func() { c.leader = msg.NoNode })
		if got, want := describe(<-result), "UNKNOWN_TOPIC_OR_PARTITION"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestLeaderThatIsBehindDoesNotReportADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.nodes[1].o.Image = metadata.Empty
		result, _ := begin(c.nodes[2], ann, Request{Start: at(0), MaxBytes: 1, Wait: time.Minute})
		c.change(func() { c.leader = msg.NoNode })
		if got, want := describe(<-result), "NOT_LEADER_OR_FOLLOWER"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestUserWithAllItsWaitsLeavesRoomForOthers(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		q := Request{Topic: "t", Start: at(0), MaxBytes: 1, Wait: time.Minute}
		const share = 10
		for _, node := range c.nodes[1:] {
			node.waiting = budget.New(2 * share)
		}
		for range share {
			r.Read(ann, q, func(r Result) { r.Release() })
		}
		synctest.Wait()
		excess, _ := begin(r, ann, q)
		other, _ := begin(r, bob, q)
		c.append(1, 0)
		if got, want := describe(<-excess)+", "+describe(<-other), "0 [] 0, 0 [0] 1"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// Those that got their response at once would poll.
func TestThousandsOfReadsWaitAtOnePartition(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		const reads = 2000
		var ended atomic.Int32
		for range reads {
			r.Read(ann, Request{Topic: "t", Start: at(0), MaxBytes: 1, Wait: time.Minute}, func(r Result) {
				r.Release()
				ended.Add(1)
			})
		}
		synctest.Wait()
		early := ended.Load()
		c.append(1, 0)
		synctest.Wait()
		if got := ended.Load(); early != 0 || got != reads {
			t.Errorf("got %d responses before the record and %d after it, want 0 and %d", early, got, reads)
		}
	})
}

// A partition without traffic keeps its waiters, and a client can leave many of them at one partition after the other.
func TestPartitionKeepsNothingOfAWaitThatHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, client := newCluster(t), &auth.Client{Principal: ann.Principal}
		kept := weak.Make(client)
		c.nodes[1].Await(client, &Request{Topic: "t", TopicID: topicID, Wait: time.Second}, &Result{}, func(error) {})
		time.Sleep(time.Minute)
		runtime.GC()
		if got := kept.Value(); got != nil || len(c.waiters) != 1 {
			t.Errorf("got client %v and %d waiters, want no client and 1", got, len(c.waiters))
		}
	})
}

func TestSmallReadsGoOnWhileTheBudgetIsUsedUp(t *testing.T) {
	onBothNodes(t, func(t *testing.T, c *cluster, r *Reader) {
		c.append(600<<10, 0)
		for _, node := range c.nodes[1:] {
			defer exhaust(node)()
		}
		if result, _ := begin(r, ann, Request{Start: at(0), MaxBytes: 1}); describe(<-result) != "0 [0] 1" {
			t.Error("got no batch, want one")
		}
	})
}

// exhaust gives another principal the overdraft.
func exhaust(r *Reader) (release func()) {
	other := r.o.Memory.For(bob.Principal)
	other.Grow(nil, 2<<20)
	return other.Release
}

func TestLargeFramesBeyondTheBudgetAreReadOneAtATimeOrWithLentMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.append(1, 0)
		c.frame = 100 << 20
		r, q := c.nodes[1], Request{TopicID: topicID, Start: at(0), MaxBytes: 1}
		first, _ := r.Here(ann, &q)
		if second, _ := r.Here(ann, &q); first.Err != nil || !errors.Is(second.Err, ErrNoMemory) {
			t.Fatalf("got %v and %v, want no error and %v", first.Err, second.Err, ErrNoMemory)
		}
		if first.Release(); r.o.Memory.InUse() != 0 {
			t.Errorf("got %d bytes in use after the release, want 0", r.o.Memory.InUse())
		}
		lender := r.o.Memory.For(ann.Principal)
		lender.Grow(nil, 100<<20)
		q.Lent = Lend(&lender, 0)
		if got, _ := r.Here(ann, &q); describe(got) != "0 [0] 1" {
			t.Errorf("while the lender has the overdraft: got error %v, want the batch", got.Err)
		}
	})
}

var exampleRequest = Request{Topic: "t", TopicID: topicID, Partition: 3, Start: at(4), Isolation: msg.ReadCommitted, MaxBytes: 5,
	MaxRecords: 6, Wait: 7 * time.Millisecond, Replay: true}

var exampleResult = Result{Time: 7, Err: ErrNoMemory, Status: model.FetchStatus{TopicID: topicID, Offset: 1, Next: 2, LogStart: 3,
	HighWatermark: 4, LastStable: 5, End: 6, LeaderEpoch: 8}}

// No head makes a node panic, or read beyond its limits.
func FuzzHeads(f *testing.F) {
	f.Add(encodeRequest(ann, &exampleRequest))
	f.Add(encodeResponse(&exampleResult))
	f.Fuzz(func(t *testing.T, head []byte) {
		var q Request
		fuzzing.CheckMemory(t, 16*len(head)+8<<10, func() {
			decodeResponse(head, topicID)
			_, q, _ = decodeRequest(head)
		})
		if q.MaxBytes < 0 || q.MaxBytes > model.MaxWindowBytes || q.Wait > model.MaxWaitMillis*time.Millisecond {
			t.Errorf("got %d bytes and a wait of %v, want them within the limits", q.MaxBytes, q.Wait)
		}
	})
}
