package fetch

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

var (
	ann, bob = &auth.Client{Principal: auth.User("ann")}, &auth.Client{Principal: auth.User("bob")}
	topicID  = msg.TopicID{2}
)

// cluster is two nodes with 1 MiB of memory each, and partition 0 of topic t, which node 1 leads. It runs in a synctest bubble.
type cluster struct {
	nodes     [3]*Reader
	handlers  [3]func(msg.NodeID, []byte)
	authority *auth.Authority

	mu       sync.Mutex
	log      []record.Batch // with one offset each
	aborted  []msg.AbortedTransaction
	waiters  []msg.Waiter
	leader   msg.NodeID
	frame    int // the memory that a read reserves
	start    int64
	unsynced int64 // records after log that are acknowledged
	lostEnd  error
	empty    *emptyRead
}

// onBothNodes runs a test for a client of the leader, and for one of the other node.
func onBothNodes(t *testing.T, test func(t *testing.T, c *cluster, r *Reader)) {
	for i, name := range []string{"leader", "other node"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				test(t, c, c.nodes[i+1])
				synctest.Wait()
				for _, r := range c.nodes[1:] {
					waits := r.waits(func(watchKey) bool { return true })
					if n := r.o.Memory.InUse() + r.transit.InUse() + r.Waiting() + len(waits); n != 0 {
						t.Errorf("node %d: got %d bytes, slots and waits in use at the end, want 0", r.o.Node, n)
					}
				}
			})
		})
	}
}

func imageWith(t *testing.T, more ...metadata.Record) *metadata.Image {
	return metadatatest.New(t).Topic("t", topicID, 1).Apply(more...).Image()
}

func newCluster(t *testing.T) *cluster {
	c, image := &cluster{leader: 1}, imageWith(t)
	var err error
	if c.authority, err = auth.New(auth.Options{Image: func() *metadata.Image { return image }, Clock: clock.System(),
		Log: zerolog.Nop()}); err != nil {
		t.Fatal(err)
	}
	for id := msg.NodeID(1); id <= 2; id++ {
		frames := make(chan []byte, 1<<12)
		t.Cleanup(func() { close(frames) })
		calls := remote.NewCalls(link{c, id, frames}, clock.System())
		go func() {
			for f := range frames {
				c.handlers[3-id](id, f)
			}
		}()
		c.nodes[id] = New(Options{Node: id, Image: func() *metadata.Image { return image }, Directory: c, Calls: calls,
			Authority: c.authority, Memory: budget.New(1 << 20), Clock: clock.System(), Log: zerolog.Nop()})
	}
	return c
}

// link sends a node's frames to the other one.
type link struct {
	*cluster
	id     msg.NodeID
	frames chan []byte
}

func (l link) Handle(_ peerlink.Kind, f func(msg.NodeID, []byte)) { l.handlers[l.id] = f }

func (l link) Send(_ msg.NodeID, _ peerlink.Lane, _ peerlink.Kind, payload ...[]byte) bool {
	l.frames <- slices.Concat(payload...)
	return true
}

// change changes the partition.
func (c *cluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// append appends a record of that size. attributes are 0x10 for a transaction of producer 7, and 0x30 for its marker.
func (c *cluster) append(size int, attributes byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := record.Build([]record.Record{{Value: make([]byte, size)}}, time.UnixMilli(int64(100+len(c.log))))
	if b.Stamp(int64(len(c.log)), 1); attributes != 0 {
		b.StampProducer(7, 0, 0)
		b[22] = attributes
	}
	c.log = append(c.log, b)
	for _, w := range c.waiters {
		w.Wake()
	}
	c.waiters = nil
}

func (c *cluster) Partition(msg.TopicPartition) (msg.Partition, bool) { return c, true }

func (c *cluster) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: c.View().State().Leader}, true
}

func (c *cluster) Post(m msg.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := m.(*msg.Wait); w.Offset < int64(len(c.log)) {
		w.Waiter.Wake()
	} else {
		c.waiters = append(c.waiters, w.Waiter)
	}
	return nil
}

func (c *cluster) View() msg.View {
	c.mu.Lock()
	defer c.mu.Unlock()
	end := int64(len(c.log))
	return &view{log: c.log, aborted: c.aborted, frame: c.frame, empty: c.empty,
		state: msg.State{Role: msg.Leader, Leader: c.leader, Epoch: 1, LogStart: c.start, HighWatermark: end, LastStable: end,
			LogEnd: end + c.unsynced, Replicas: []msg.NodeID{1}, LostEnd: c.lostEnd}}
}

type view struct {
	msg.View
	state   msg.State
	log     []record.Batch
	aborted []msg.AbortedTransaction
	frame   int
	empty   *emptyRead
}

// emptyRead is what reads return instead of batches.
type emptyRead struct {
	gapEnd int64
	err    error
}

func (v *view) State() *msg.State { return &v.state }

func (v *view) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	r := msg.ReadResult{Release: func() {}}
	if v.empty != nil {
		r.GapEnd = v.empty.gapEnd
		return r, v.empty.err
	}
	if v.frame > 0 && !q.Memory.ReserveFrame(v.frame) {
		return r, nil
	}
	for _, b := range v.log[q.Offset:] {
		if r.Bytes > 0 && r.Bytes+len(b) > q.MaxBytes {
			break
		}
		r.Chunks, r.Bytes = append(r.Chunks, b), r.Bytes+len(b)
	}
	if q.Isolation == msg.ReadCommitted {
		r.Aborted = v.aborted
	}
	return r, nil
}

func (v *view) OffsetForTime(ts int64, _ msg.Isolation) (msg.TimedOffset, error) {
	return msg.TimedOffset{Offset: int64(slices.IndexFunc(v.log, func(b record.Batch) bool { return b.BaseTimestamp() >= ts }))}, nil
}
