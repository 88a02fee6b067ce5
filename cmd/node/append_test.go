package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// appendFunc makes one attempt to append.
type appendFunc func(msg.AppendRecords, time.Duration, func(msg.AppendedRecords, error))

// appendWith repeats an append while its leader can't be reached, and describes the outcome as OFFSET, or =OFFSET for a duplicate.
func appendWith(t *testing.T, f appendFunc, q msg.AppendRecords) (outcome string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		got := make(chan msg.AppendedRecord, 1)
		f(q, time.Minute, func(a msg.AppendedRecords, err error) {
			got <- append(a.Records, msg.AppendedRecord{Offset: a.Base, Duplicate: a.Duplicate, Err: err})[0]
		})
		switch one := <-got; {
		case one.Err == nil && one.Duplicate:
			return fmt.Sprint("=", one.Offset)
		case one.Err == nil:
			return fmt.Sprint(one.Offset)
		case !errors.Is(one.Err, kerr.LeaderNotAvailable) && !errors.Is(one.Err, kerr.NotLeaderForPartition) || time.Now().After(deadline):
			return model.ErrorOf(one.Err).Name
		}
	}
}

func appendThrough(n *Node) appendFunc {
	return func(q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) {
		n.gateways.broker.Load().Append("t", q, timeout, done)
	}
}

// Node 1 has only a Kafka listener, and leads partition 0. Node 2 has all listeners, and leads partition 1.
func TestAppendsAreRecognizedOnEveryWayToTheLeader(t *testing.T) {
	o := withPeers(options(t, t.TempDir()))
	o.HTTP = ""
	bare := start(t, o)
	o = withPeers(options(t, t.TempDir()), bare.PeerAddr())
	o.ID, o.NATS = 2, "127.0.0.1:0"
	full := start(t, o)
	created := make(chan error, 1)
	admin.Decide(full.gateways.admin.Load(), time.Minute, func() *msg.CreateTopics {
		return &msg.CreateTopics{Topics: []*msg.NewTopic{
			{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignment: [][]msg.NodeID{{1}, {2}}},
		}}
	}, func(_ *msg.CreateTopics, err error) { created <- err })
	if err := <-created; err != nil {
		t.Fatal(err)
	}
	var id msg.TopicID
	for _, n := range []*Node{bare, full} {
		awaitReason(t, "the topic", func() error {
			topic, known := n.Image().Topic("t")
			if !known {
				return kerr.UnknownTopicOrPartition
			}
			id = topic.ID
			return nil
		}, "")
	}
	request := func(partition int32, messageID string) msg.AppendRecords {
		b := record.Build([]record.Record{{Headers: []record.Header{{Key: msg.MessageIDHeader, Value: []byte(messageID)}}}}, time.Now())
		if messageID == "" {
			b.StampProducer(7, 0, 0)
		}
		return msg.AppendRecords{Partition: msg.TopicPartition{Topic: id, Partition: partition}, Batches: b, LeaderEpoch: -1,
			Identified: messageID != ""}
	}
	conditional := func(offset int64, epoch int32) msg.AppendRecords {
		return msg.AppendRecords{Partition: msg.TopicPartition{Topic: id}, Batches: record.Build([]record.Record{{}}, time.Now()),
			Expected: &offset, LeaderEpoch: epoch}
	}
	got := []string{
		appendWith(t, appendThrough(full), request(0, "a")), appendWith(t, appendThrough(bare), request(0, "a")),
		appendWith(t, appendThrough(full), conditional(0, -1)), appendWith(t, appendThrough(full), conditional(1, 1000)),
		appendWith(t, appendThrough(full), conditional(1, -1)),
		appendWith(t, appendThrough(full), request(1, "a")), appendWith(t, appendThrough(bare), request(1, "a")),
		appendWith(t, appendThrough(full), request(1, "")), appendWith(t, appendThrough(bare), request(1, "")),
		appendWith(t, appendThrough(bare), request(1, "b")), appendWith(t, appendThrough(full), request(1, "b")),
	}
	want := []string{"0", "=0", "OFFSET_OUT_OF_RANGE", "UNKNOWN_LEADER_EPOCH", "1", "0", "=0", "1", "=1", "2", "=2"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	c, err := nats.Connect(full.NATSAddr(), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	m, err := c.RequestMsg(&nats.Msg{Subject: "troupe.t.p1", Header: nats.Header{msg.MessageIDHeader: {"b"}}}, time.Minute)
	var ack model.Ack
	if err != nil || json.Unmarshal(m.Data, &ack) != nil || ack.Offset != 2 || !ack.Duplicate {
		t.Errorf("over NATS: got %+v, %v, want a duplicate of offset 2", ack, err)
	}
}
