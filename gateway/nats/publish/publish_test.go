package publish

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// patience is how long a test waits for a response that must come.
const patience = 30 * time.Second

// damagedPartition is a partition that node 1 leads, and whose log can't be read. It accepts appends. It is also a
// Directory that has only itself.
type damagedPartition struct {
	reads atomic.Int64
	// unheard counts the records of appends that are Unheard.
	unheard atomic.Int64
}

// damagedView is the partition's view.
type damagedView struct {
	msg.View
	*damagedPartition
}

func (d *damagedPartition) Partition(msg.TopicPartition) (msg.Partition, bool) { return d, true }
func (d *damagedPartition) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 1, Epoch: 1}, true
}
func (d *damagedPartition) View() msg.View { return damagedView{damagedPartition: d} }
func (d damagedView) State() *msg.State {
	return &msg.State{Role: msg.Leader, Leader: 1, Epoch: 1, HighWatermark: 5, LastStable: 5, LogEnd: 5}
}
func (d damagedView) Read(msg.ReadRequest) (msg.ReadResult, error) {
	d.reads.Add(1)
	return msg.ReadResult{}, errors.New("the disk is worn out")
}
func (d *damagedPartition) Post(m msg.Message) error {
	a := m.(*msg.Append)
	if a.Unheard {
		d.unheard.Add(int64(a.Batches[0].Count()))
	}
	a.Base, a.AppendTime = 5, -1
	a.Answer()
	return nil
}

// open starts a NATS server and the API for the topics t and p3 with a partition each, and connects a client.
func open(t *testing.T, log *damagedPartition, changes ...func(*Options)) (*server.NodeServer, *API, *nats.Conn) {
	t.Helper()
	b, err := server.Start(server.Options{Bus: bus.Options{Node: 1, Cluster: "c", Log: zerolog.Nop()}, Clients: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	image := metadatatest.New(t).Topic("t", msg.TopicID{1}, 1).Topic("p3", msg.TopicID{2}, 1).Image()
	o := Options{
		Broker: broker.New(broker.Options{Node: 1, Image: func() *metadata.Image { return image }, Directory: log, Clock: clock.System()}),
		Node:   1, Dial: b.InProcessConn, Token: bus.GatewayToken, HasSubscribers: b.HasClientSubscribers, Pace: b.Pace,
		Image: func() *metadata.Image { return image }, Directory: log, Static: map[string]string{},
		Clock: clock.System(), Log: zerolog.Nop(),
	}
	for _, change := range changes {
		change(&o)
	}
	api, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	c, err := nats.Connect(b.ClientsAddress(), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return b, api, c
}

// The log must not be read again for every message, and messages without an id are still accepted.
func TestUnreadableWindowRefusesMessagesWithID(t *testing.T) {
	log := &damagedPartition{}
	_, api, c := open(t, log)
	t.Cleanup(func() {
		if err := api.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	m := nats.NewMsg("troupe.t")
	m.Header.Set(protocol.MessageID, "a")
	answer, err := c.RequestMsg(m, patience)
	if err != nil {
		t.Fatalf("%v; the log was read %d times", err, log.reads.Load())
	}
	var failure protocol.Failure
	if err := json.Unmarshal(answer.Data, &failure); err != nil || failure.Error == nil || !failure.Error.Retriable ||
		log.reads.Load() != 1 {
		t.Errorf("it says %s, %v, after %d reads", answer.Data, err, log.reads.Load())
	}
	if answer, err = c.Request("troupe.t", nil, patience); err != nil || answer.Header.Get(protocol.ErrorName) != "" {
		t.Errorf("without an id: %v, %v", answer, err)
	}
}

// Leaders publish a tail while its subject has subscribers. If a subscription of a node matched that subject, all
// records would be published for nothing.
func TestSubscriptionsDoNotCoverTails(t *testing.T) {
	b, api, c := open(t, &damagedPartition{})
	t.Cleanup(func() { api.Close(context.Background()) })
	for _, topic := range []string{"t", "p3"} { // the second one looks like a partition
		tail := protocol.TailSubject(topic)
		if b.HasClientSubscribers(tail) {
			t.Errorf("%s seems to be heard, and nobody subscribes to it", tail)
		}
		if _, err := c.SubscribeSync(tail); err != nil {
			t.Fatal(err)
		}
		if err := c.FlushTimeout(patience); err != nil {
			t.Fatal(err)
		}
		if !b.HasClientSubscribers(tail) {
			t.Errorf("%s seems not to be heard, and a client subscribes to it", tail)
		}
	}
}

// For a missing partition, publishers get an error from the node or, if the topic is also missing and the number is
// high, "no responders" from NATS.
func TestMissingPartitionIsReported(t *testing.T) {
	_, api, c := open(t, &damagedPartition{})
	t.Cleanup(func() { api.Close(context.Background()) })
	for subject, want := range map[string]string{
		"troupe.t.p1": "UNKNOWN_TOPIC_OR_PARTITION", "troupe.t.p10000": "UNKNOWN_TOPIC_OR_PARTITION",
		"troupe.t.1":         "INVALID_TOPIC_EXCEPTION",
		"troupe.nowhere.p31": "UNKNOWN_TOPIC_OR_PARTITION",
	} {
		if m, err := c.Request(subject, nil, patience); err != nil || m.Header.Get(protocol.ErrorName) != want {
			t.Errorf("%s: %v, %v", subject, m, err)
		}
	}
	if _, err := c.Request("troupe.nowhere.p32", nil, patience); !errors.Is(err, nats.ErrNoResponders) {
		t.Error(err)
	}
}

// While there is a topic p3, nobody subscribes to partition 3 of missing topics, as that would match the topic's tail.
func TestMissingPartitionIsReportedUnlessTopicHasItsName(t *testing.T) {
	_, api, c := open(t, &damagedPartition{})
	t.Cleanup(func() { api.Close(context.Background()) })
	for _, step := range []struct {
		name  string
		image *metadata.Image
		want  error
	}{
		{"with a topic p3", api.o.Image(), nats.ErrNoResponders},
		{"once it is deleted", metadata.Empty(), nil},
		{"once it exists again", api.o.Image(), nats.ErrNoResponders},
	} {
		api.interest.mu.Lock()
		api.subscribeMissing(step.image)
		api.subscribeMissing(step.image) // other changes of the metadata follow
		api.interest.mu.Unlock()
		api.conn.Sync()
		if _, err := c.Request("troupe.nowhere.p3", nil, patience); !errors.Is(err, step.want) {
			t.Errorf("%s: got %v, want %v", step.name, err, step.want)
		}
	}
}

// A partition's subject matches the subscriptions for its topic and for missing topics, which share a queue group.
func TestPartitionMessageIsReceivedOnce(t *testing.T) {
	log := &damagedPartition{}
	_, api, c := open(t, log)
	t.Cleanup(func() { api.Close(context.Background()) })
	for range 20 { // a message that was received twice would be counted before the next answer
		if m, err := c.Request("troupe.t.p0", nil, patience); err != nil || m.Header.Get(protocol.ErrorName) != "" {
			t.Fatalf("%v, %v", m, err)
		}
	}
	if n := api.stats.messages.Load(); n != 20 {
		t.Errorf("20 messages were taken %d times", n)
	}
}

// A drain must not hold such an append, whatever its acks are, and also if it has the records of requests.
func TestAppendWithARecordWithoutAReplySubjectIsUnheard(t *testing.T) {
	log := &damagedPartition{}
	_, api, _ := open(t, log)
	t.Cleanup(func() { api.Close(context.Background()) })
	for _, tt := range []struct {
		replies []string
		want    int64
	}{
		{[]string{"_INBOX.a", "_INBOX.b"}, 0},
		{[]string{""}, 1},
		{[]string{"", "_INBOX.a"}, 2},
		{[]string{"_INBOX.a", ""}, 2},
	} {
		done := make(chan struct{})
		api.onReader(func() { // so that they share an append
			defer close(done)
			for _, reply := range tt.replies {
				header := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.Acks, "all"))
				m := &wire.Message{Subject: []byte("troupe.t.p0"), Reply: []byte(reply), Header: header}
				api.receiveAsLeader(msg.TopicPartition{Topic: msg.TopicID{1}}, "t", m)
			}
			api.postCollected()
		})
		<-done
		if got := log.unheard.Swap(0); got != tt.want {
			t.Errorf("reply subjects %q: got %d records in unheard appends, want %d", tt.replies, got, tt.want)
		}
	}
}
