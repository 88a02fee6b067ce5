package consume

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker"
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
	server *server.NodeServer
	// elsewhere has the nodes that were asked for records of partition 0 of t.
	elsewhere silentLeaders
	partition *fakePartition // for reading
	// assigned is the assignment of every member.
	assigned []msg.AssignedTopic
	// writeDelay slows down what the API sends to the server, in nanoseconds.
	writeDelay atomic.Int64
	// unused means that no client has written to the partition lately.
	unused atomic.Bool
	// splitsQueueGroup means that a queue group has members on several nodes.
	splitsQueueGroup atomic.Bool
	// image is the metadata of the API.
	image atomic.Pointer[metadata.Image]
}

func (w *testNode) inUse() []msg.TopicPartition {
	if w.unused.Load() {
		return nil
	}
	return []msg.TopicPartition{{Topic: testTopic}}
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
	w.server = b
	system := actors.NewSystem(actors.Options{Node: 1, Clock: w.clock, Log: zerolog.Nop()})
	if _, err := system.Spawn(actors.Spec{Name: msg.GroupCoordinator(0), New: func() actors.Actor { return coordinator{w} }}); err != nil {
		t.Fatal(err)
	}
	image := metadatatest.New(t).Topic(msg.OffsetsTopic, msg.TopicID{1}, 1).Topic("t", testTopic, 1).
		Topic("wide", msg.TopicID{0xff}, 3).Image()
	w.image.Store(image)
	memory := budget.New(256 << 20)
	w.quotas = quota.New(w.clock, nil)
	calls := remote.NewCalls(w.elsewhere, w.clock)
	w.broker = broker.New(broker.Options{
		Node: 1, Image: func() *metadata.Image { return image }, Directory: w.partition, At: system.At, System: system,
		TellMembers: func([]byte) {}, Calls: calls, Memory: memory, Clock: w.clock, Log: zerolog.Nop(),
	})
	dial := func() (net.Conn, error) {
		conn, err := b.InProcessConn()
		return slowConn{conn, &w.writeDelay}, err
	}
	w.api, err = Open(Options{
		Node: 1, Dial: dial, Token: bus.GatewayToken, HasSubscribers: b.HasClientSubscribers,
		Image: w.image.Load, Bus: splitBus{b, &w.splitsQueueGroup}, Logins: func() Logins { return nil },
		Directory: w.partition,
		InUse:     w.inUse, System: system, Clock: w.clock,
		Broker: w.broker, Log: zerolog.Nop(), Expansion: memory, Quotas: w.quotas, Starts: &Starts{},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		calls.Close()
		w.broker.CloseGroups(context.Background())
		w.api.Close(context.Background())
		w.api.CloseTails(context.Background())
		w.broker.Decoder().Wait()
	})
	if w.conn, err = nats.Connect(b.ClientsAddress(), nats.Timeout(patience)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.conn.Close)
	return w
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

// silentLeaders are the links to other nodes, which never respond.
type silentLeaders chan msg.NodeID

func (silentLeaders) Handle(peerlink.Kind, func(msg.NodeID, []byte)) {}

func (s silentLeaders) Send(to msg.NodeID, _ peerlink.Lane, _ peerlink.Kind, frame ...[]byte) bool {
	if bytes.Contains(bytes.Join(frame, nil), binary.BigEndian.AppendUint32(testTopic[:], 0)) { // how the head of a read begins
		s <- to
	}
	return true
}
