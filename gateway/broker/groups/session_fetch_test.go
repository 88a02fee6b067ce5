package groups

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

// remoteNode is a testNode whose member a reads partition 0 of t from node 2. It is also that leader, and the member's client.
type remoteNode struct {
	*testNode
	*inbox
	memory *budget.Budget
	reads  chan *remoteRead
	pull   chan response
	// held gets a value when the session begins to wait for resume.
	held, resume chan struct{}
	revoked      atomic.Bool
	delivered    atomic.Int32
}

// remoteRead is a read that the leader has not responded to.
type remoteRead struct {
	offset    int64
	keep      func(int) bool
	done      func(fetch.Result)
	cancelled atomic.Bool
}

func newRemoteNode(t *testing.T) *remoteNode {
	w := newIdleRemoteNode(t)
	w.replies.Store("pull", w.pull)
	w.post(model.VerbPull, "pull", &model.PullRequest{WaitMillis: 60_000,
		Membership: model.Membership{Member: "a", Topics: []string{"t"}, Format: model.FormatBatches}})
	return w
}

// newIdleRemoteNode returns a remoteNode whose member has not joined yet.
func newIdleRemoteNode(t *testing.T) *remoteNode {
	w := &remoteNode{testNode: newTestNode(t, 1), memory: budget.New(1 << 30), reads: make(chan *remoteRead, 100),
		pull: make(chan response, 1), held: make(chan struct{}, 1), resume: make(chan struct{})}
	w.inbox = &w.testNode.inbox
	o := &w.groups.o
	o.Coordinate = w.assign
	cluster := metadatatest.New(t).Topic("t", msg.TopicID{2}, 3)
	o.Reader = fetch.New(fetch.Options{Node: 1, Image: cluster.Image, Directory: w, Transport: w, Memory: w.memory, Clock: w.clock})
	return w
}

func (w *remoteNode) post(verb, reply string, body any) {
	w.groups.Serve(&Request{From: callerOf("ann"), Group: "g", Verb: verb, Body: body, Out: w, Reply: reply})
}

// assign is a coordinator that assigns the partition until it is revoked. Offset 0 is committed there.
func (w *remoteNode) assign(_ string, q route.Request, done func(error)) {
	switch q := q.(type) {
	case *msg.HeartbeatConsumer:
		q.NewEpoch, q.Interval, q.Assignment = 1, time.Second, &[]msg.AssignedTopic{}
		if !w.revoked.Load() {
			q.Assignment = &[]msg.AssignedTopic{{Topic: msg.TopicID{2}, Name: "t", Partitions: []int32{0}}}
		}
	case *msg.FetchOffsets:
		q.Offsets[0].Offset = 0
	}
	done(nil)
}

func (*remoteNode) Partition(msg.TopicPartition) (msg.Partition, bool) { return nil, false }

func (*remoteNode) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 2}, true
}

func (w *remoteNode) Read(_ *auth.Client, q *fetch.Request, _ msg.NodeID, _ time.Duration, keep func(int) bool, done func(fetch.Result),
) (cancel func()) {
	r := &remoteRead{offset: *q.Start.Offset, keep: keep, done: done}
	w.reads <- r
	return func() { r.cancelled.Store(true) }
}

func (w *remoteNode) NewSender() Sender { return w }

func (w *remoteNode) Send(member.Deliver, bool) int {
	if w.memory.InUse() == 0 {
		w.Error("got a delivery without memory, want it reserved until the records are sent")
	}
	w.delivered.Add(1)
	return 0
}

func (w *remoteNode) Respond(to, kind string, body any, err *model.Error) {
	if to == "hold" {
		w.held <- struct{}{}
		<-w.resume
	}
	w.inbox.Respond(to, kind, body, err)
}

// whileHeld runs f while the session handles no message, so that those of f are all queued before the first is handled.
func (w *remoteNode) whileHeld(f func()) {
	w.post(model.VerbCredit, "hold", &model.CreditRequest{Member: "a"})
	w.await("the session is held", func() bool { return len(w.held) > 0 })
	<-w.held
	defer func() { w.resume <- struct{}{} }()
	f()
}

func (w *remoteNode) nextRead() *remoteRead {
	w.Helper()
	w.await("the leader gets a read", func() bool { return len(w.reads) > 0 })
	return <-w.reads
}

// respond ends a read with one record, in a frame that counts towards the node's budget.
func (w *remoteNode) respond(r *remoteRead) {
	w.Helper()
	w.respondWith(r, 1)
}

func (w *remoteNode) respondWith(r *remoteRead, records int) {
	w.Helper()
	if !r.keep(msg.LargeFrame+1) || w.memory.InUse() == 0 {
		w.Error("got no memory for the batch, want a reservation")
	}
	b, end := record.BuildTimed(slices.Repeat([]record.Record{{Value: []byte("v")}}, records)), r.offset+int64(records)
	b.Stamp(r.offset, 1)
	r.done(fetch.Result{Status: model.FetchStatus{Offset: r.offset, Next: end, End: end},
		Batches: msg.ReadResult{Chunks: [][]byte{b}, Bytes: len(b)}})
}

func (w *remoteNode) expectReleased(deliveries int32) {
	w.Helper()
	w.await("the batch's memory is released", func() bool { return w.memory.InUse() == 0 })
	if got := w.delivered.Load(); got != deliveries {
		w.Errorf("got %d deliveries, want %d", got, deliveries)
	}
}

func TestRecordsOfAnotherNodeAreDeliveredAndReleased(t *testing.T) {
	w := newRemoteNode(t)
	w.respond(w.nextRead())
	w.next(w.pull)
	w.expectReleased(1)
}

// The result may be in the mailbox already, or arrive after the read was cancelled.
func TestUnwantedRecordsOfAnotherNodeAreReleased(t *testing.T) {
	for name, end := range map[string]func(*remoteNode){
		"superseded": func(w *remoteNode) {
			w.send(model.VerbSeek, `{"member":"a","positions":[{"topic":"t","partition":0,"offset":7}]}`)
		},
		"stopped": func(w *remoteNode) {
			w.groups.Hear([]byte(`{"group":"g","member":"a","node":2,"version":9000000000000000}`))
		},
	} {
		t.Run(name+", queued", func(t *testing.T) {
			w := newRemoteNode(t)
			read := w.nextRead()
			w.whileHeld(func() { end(w); w.respond(read) })
			w.expectReleased(0)
		})
		t.Run(name+", late", func(t *testing.T) {
			w := newRemoteNode(t)
			read := w.nextRead()
			end(w)
			w.await("the read is cancelled", read.cancelled.Load)
			w.respond(read)
			w.expectReleased(0)
		})
	}
}

func TestRecordsOfARevokedPartitionAreReleased(t *testing.T) {
	w := newRemoteNode(t)
	read := w.nextRead()
	w.request(model.VerbCredit, `{"member":"a"}`) // its status tells the client of the partition
	w.whileHeld(func() {
		w.revoked.Store(true)
		w.clock.Advance(time.Second)
		w.send(model.VerbCredit, `{"member":"a"}`) // the heartbeat is due then, even if its timer is set late
	})
	w.next(w.pull)
	w.respond(read)
	w.expectReleased(0)
}
