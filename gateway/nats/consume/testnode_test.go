package consume

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/server"
)

// patience is the time limit for expected events.
const patience = 20 * time.Second

// testNode is a node's API on a NATS server, with a fake coordinator and a virtual clock.
type testNode struct {
	*testing.T
	clock         *clock.Virtual
	api           *Consumers
	conn          *nats.Conn
	notifications chan []byte
	partition     *fakePartition // for reading
	// assigned is the assignment of every member.
	assigned []msg.AssignedTopic

	mu sync.Mutex
	// epochs are the member epochs that the coordinator received, by member.
	epochs map[string][]int32
	// lost is the number of heartbeats that get no answer.
	lost int
	// slow makes the coordinator store heartbeats in kept without answering.
	slow bool
	kept []*msg.HeartbeatConsumer
	// refused is the number of commits to refuse. committed has the latest offsets.
	refused   int
	committed map[int32]int64
}

func newTestNode(t *testing.T, members int) *testNode {
	w := &testNode{T: t, clock: clock.NewVirtual(time.UnixMilli(1_700_000_000_000)), notifications: make(chan []byte, 100),
		epochs: map[string][]int32{}, committed: map[int32]int64{}, assigned: []msg.AssignedTopic{}, partition: &fakePartition{}}
	b, err := server.Start(server.Options{Bus: bus.Options{Node: 1, Cluster: "c", Log: zerolog.Nop()}, Clients: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	system := actors.NewSystem(actors.Options{Node: 1, Clock: w.clock, Log: zerolog.Nop()})
	if _, err := system.Spawn(actors.Spec{Name: msg.GroupCoordinator(0), New: func() actors.Actor { return coordinator{w} }}); err != nil {
		t.Fatal(err)
	}
	image := imageOf(t)
	w.api, err = Open(Options{
		Node: 1, Dial: b.InProcessConn, Token: bus.GatewayToken, HasSubscribers: b.HasClientSubscribers,
		Image:     func() *metadata.Image { return image },
		Directory: w.partition,
		InUse:     func() []msg.TopicPartition { return []msg.TopicPartition{{Topic: testTopic}} }, System: system, Clock: w.clock,
		Tell: func(data []byte) { w.notifications <- data },
		Log:  zerolog.Nop(), Random: rand.Reader, Members: members, Expansion: budget.New(256 << 20),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.api.Close(context.Background()) })
	if w.conn, err = nats.Connect(b.ClientsAddress()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.conn.Close)
	return w
}

// imageOf returns the metadata of a cluster with node 1, __consumer_offsets and topic t, with one partition each, and topic wide
// with three.
func imageOf(t *testing.T) *metadata.Image {
	t.Helper()
	draft := metadata.Empty().Draft()
	id, wide := msg.TopicID{1}, msg.TopicID{0xff}
	for _, r := range []metadata.Record{
		metadata.ClusterFounded{ClusterID: "c", Level: 1},
		metadata.NodeRegistered{Registration: msg.Registration{ID: 1, Directory: "d", MinLevel: 1, MaxLevel: 1}},
		metadata.RaftIDsIssued{Next: 6},
		metadata.TopicCreated{ID: id, Name: msg.OffsetsTopic, Internal: true},
		metadata.PartitionCreated{Topic: id, Replicas: []metadata.Replica{{Node: 1, Directory: "d", RaftID: 1}}},
		metadata.TopicCreated{ID: testTopic, Name: "t"},
		metadata.PartitionCreated{Topic: testTopic, Replicas: []metadata.Replica{{Node: 1, Directory: "d", RaftID: 2}}},
		metadata.TopicCreated{ID: wide, Name: "wide"},
		metadata.PartitionCreated{Topic: wide, Number: 0, Replicas: []metadata.Replica{{Node: 1, Directory: "d", RaftID: 3}}},
		metadata.PartitionCreated{Topic: wide, Number: 1, Replicas: []metadata.Replica{{Node: 1, Directory: "d", RaftID: 4}}},
		metadata.PartitionCreated{Topic: wide, Number: 2, Replicas: []metadata.Replica{{Node: 1, Directory: "d", RaftID: 5}}},
	} {
		if err := draft.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	return draft.Image()
}

// coordinator accepts every member.
type coordinator struct{ *testNode }

func (coordinator) Started(*actors.Context) error { return nil }
func (coordinator) Idle(*actors.Context)          {}
func (coordinator) Stopped(*actors.Context)       {}
func (c coordinator) Receive(_ *actors.Context, m msg.Message) {
	switch q := m.(type) {
	case *msg.CommitOffsets:
		c.commit(q)
		return
	case *msg.FetchOffsets:
		q.Answer(nil)
		return
	}
	q := m.(*msg.HeartbeatConsumer)
	c.mu.Lock()
	c.epochs[q.MemberID] = append(c.epochs[q.MemberID], q.Epoch)
	c.lost--
	unanswered := c.lost >= 0 || c.slow
	if c.slow {
		c.kept = append(c.kept, q)
	}
	c.mu.Unlock()
	if !unanswered {
		c.acceptHeartbeat(q)
	}
}

func (w *testNode) acceptHeartbeat(q *msg.HeartbeatConsumer) {
	q.NewEpoch, q.Interval, q.Assignment = 1, 5*time.Second, &w.assigned
	q.Answer(nil)
}

func (c coordinator) commit(q *msg.CommitOffsets) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refused--; c.refused >= 0 {
		q.Answer(kerr.CoordinatorLoadInProgress)
		return
	}
	for _, o := range q.Offsets {
		c.committed[o.Partition] = o.Offset
	}
	q.Answer(nil)
}

// expectEpochs waits until the last epochs that a member sent to the coordinator are the given ones.
func (w *testNode) expectEpochs(member string, epochs ...int32) {
	w.Helper()
	for late := time.Now().Add(patience); ; time.Sleep(time.Millisecond) {
		w.clock.Advance(0) // fires timers that were set after the last advance and are already due
		w.mu.Lock()
		all := w.epochs[member]
		w.mu.Unlock()
		if n := len(all) - len(epochs); n >= 0 && slices.Equal(all[n:], epochs) {
			return
		}
		if time.Now().After(late) {
			w.Fatalf("member %s has said %v, and not %v", member, all, epochs)
		}
	}
}

// request sends a request that is answered by a single message.
func (w *testNode) request(verb, body string) (name string, status model.Status) {
	w.Helper()
	m, err := w.conn.Request(protocol.GroupSubject("g", verb), []byte(body), patience)
	if err != nil {
		w.Fatalf("%s %s: %v", verb, body, err)
	}
	if err := json.Unmarshal(m.Data, &status); err != nil {
		w.Fatal(err)
	}
	return m.Header.Get(protocol.ErrorName), status
}
