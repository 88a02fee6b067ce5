package previous

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// schemasLog is a partition that node 1 leads, with one record in each batch. It is also its view, and a Directory with only itself.
type schemasLog struct {
	partitionView
	batches [][]byte
}

type partitionView interface{ msg.View }

func (l *schemasLog) Partition(msg.TopicPartition) (msg.Partition, bool) { return l, true }
func (l *schemasLog) View() msg.View                                     { return l }

func (l *schemasLog) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 1}, true
}

func (l *schemasLog) State() *msg.State {
	end := int64(len(l.batches))
	return &msg.State{Role: msg.Leader, Leader: 1, HighWatermark: end, LastStable: end, LogEnd: end}
}

func (l *schemasLog) Read(q msg.ReadRequest) (msg.ReadResult, error) {
	return msg.ReadResult{Chunks: l.batches[q.Offset : q.Offset+1], Bytes: len(l.batches[q.Offset])}, nil
}

func (l *schemasLog) Post(m msg.Message) error {
	a := m.(*msg.Append)
	if *a.Expected != int64(len(l.batches)) {
		a.Refuse(kerr.OffsetOutOfRange)
		return nil
	}
	a.Batches[0].Stamp(*a.Expected, 0)
	l.batches = append(l.batches, a.Batches[0])
	a.Answer()
	return nil
}

// directly passes messages to a keeper at once.
type directly struct{ keeper }

func (d directly) Post(m msg.Message) error {
	d.Receive(nil, m)
	return nil
}

func TestRegistryReachesTheLeadersKeeperBelowBrokerLevel(t *testing.T) {
	id := msg.TopicID{2}
	image := metadatatest.AtLevel(t, metadata.BrokerLevel-1).Topic(msg.SchemasTopic, id, 1).Image()
	log, virtual := &schemasLog{}, clock.NewVirtual(time.UnixMilli(1))
	o := broker.Options{Node: 1, Image: func() *metadata.Image { return image }, Directory: log, Configs: validate.NewConfigs(1, nil),
		Clock: virtual}
	leader := directly{keeper{broker.New(o)}}
	client := &Client{o: Options{Clock: virtual, At: func(msg.NodeID, string) msg.Target { return leader }}}
	o.Node, o.PreviousAppender, o.PreviousReader = 2, client, client
	other := broker.New(o)

	for _, c := range []struct {
		at   int64
		want error
	}{{0, nil}, {0, kerr.OffsetOutOfRange}, {1, nil}} {
		q := msg.AppendRecords{Partition: msg.TopicPartition{Topic: id}, LeaderEpoch: -1, Expected: &c.at, Own: true,
			Batches: record.Build([]record.Record{{Key: []byte("k")}}, virtual.Now())}
		got := errors.New("no response")
		other.Append(msg.SchemasTopic, q, time.Second, func(_ msg.AppendedRecords, err error) { got = err })
		if !errors.Is(got, c.want) {
			t.Fatalf("appending at offset %d: got %v, want %v", c.at, got, c.want)
		}
	}
	for from, want := range map[int64]struct {
		batch []byte
		next  int64
	}{0: {log.batches[0], 1}, 1: {log.batches[1], 2}, 7: {nil, 2}} {
		var got fetch.Result
		other.Reader().Read(nil, fetch.NewReplay(msg.SchemasTopic, id, from), func(r fetch.Result) { got = r })
		batches := bytes.Join(got.Batches.Chunks, nil)
		if got.Err != nil || got.Status.Next != want.next || got.Status.End != 2 || !bytes.Equal(batches, want.batch) {
			t.Errorf("reading from offset %d: got %+v, want %x, the next offset %d and the end 2", from, got, want.batch, want.next)
		}
	}
}
