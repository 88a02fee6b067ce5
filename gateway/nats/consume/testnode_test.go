package consume

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/quota"
)

// patience is the time limit for expected events.
const patience = 20 * time.Second

// testNode is a node's API on a NATS server, with a fake coordinator and a virtual clock.
type testNode struct {
	*testing.T
	quotas *quota.Quotas
	clock  *clock.Virtual
	api    *Consumers
	conn   *nats.Conn
	broker *broker.Broker
	// elsewhere has the reads that were sent to other nodes.
	elsewhere silentLeaders
	partition *fakePartition // for reading
	// assigned is the assignment of every member.
	assigned []msg.AssignedTopic
	// writeDelay slows down what the API sends to the server, in nanoseconds.
	writeDelay atomic.Int64
}

type slowConn struct {
	net.Conn
	delay *atomic.Int64
}

func (c slowConn) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(c.delay.Load()))
	return c.Conn.Write(p)
}

func newTestNode(t *testing.T) *testNode {
	w := &testNode{T: t, clock: clock.NewVirtual(time.UnixMilli(1_700_000_000_000)), elsewhere: make(silentLeaders, 100),
		assigned: []msg.AssignedTopic{}, partition: &fakePartition{}}
	b, err := server.Start(server.Options{Bus: bus.Options{Node: 1, Cluster: "c", Log: zerolog.Nop()}, Clients: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	system := actors.NewSystem(actors.Options{Node: 1, Clock: w.clock, Log: zerolog.Nop()})
	if _, err := system.Spawn(actors.Spec{Name: msg.GroupCoordinator(0), New: func() actors.Actor { return coordinator{w} }}); err != nil {
		t.Fatal(err)
	}
	image, memory := imageOf(t), budget.New(256<<20)
	w.quotas = quota.New(w.clock, nil)
	w.broker = broker.New(broker.Options{
		Node: 1, Image: func() *metadata.Image { return image }, Directory: w.partition, At: system.At, System: system,
		TellMembers: func([]byte) {}, PreviousReader: w.elsewhere, Memory: memory, Clock: w.clock, Log: zerolog.Nop(),
	})
	dial := func() (net.Conn, error) {
		conn, err := b.InProcessConn()
		return slowConn{conn, &w.writeDelay}, err
	}
	w.api, err = Open(Options{
		Node: 1, Dial: dial, Token: bus.GatewayToken, HasSubscribers: b.HasClientSubscribers,
		Image:     func() *metadata.Image { return image },
		Directory: w.partition,
		InUse:     func() []msg.TopicPartition { return []msg.TopicPartition{{Topic: testTopic}} }, System: system, Clock: w.clock,
		Broker: w.broker, Log: zerolog.Nop(), Expansion: memory, Quotas: w.quotas,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		w.broker.CloseGroups(context.Background())
		w.api.Close(context.Background())
		w.broker.Decoder().Wait()
	})
	if w.conn, err = nats.Connect(b.ClientsAddress(), nats.Timeout(patience)); err != nil {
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
		q.Answer(nil)
	case *msg.FetchOffsets:
		q.Answer(nil)
	case *msg.HeartbeatConsumer:
		q.NewEpoch, q.Interval, q.Assignment = 1, 5*time.Second, &c.assigned
		q.Answer(nil)
	}
}

// silentLeaders are other nodes that never respond to a read.
type silentLeaders chan fetch.Request

func (s silentLeaders) Read(_ *auth.Client, q *fetch.Request, leader msg.NodeID, _ time.Duration, _ func(int) bool, done func(fetch.Result),
) (cancel func()) {
	cancel = sync.OnceFunc(func() { done(fetch.Result{Err: fetch.NoLeader(q.Topic, q.Partition)}) })
	if s <- *q; leader == msg.NoNode {
		cancel()
	}
	return cancel
}
