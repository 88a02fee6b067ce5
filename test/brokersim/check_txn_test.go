package brokersim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// txnModel writes committed logs without a cluster, so that the checkers see what a broken one would do.
type txnModel struct {
	*transactions
	ends map[int32]int64
	logs map[int32][]byte
}

func newTxnModel() *txnModel {
	c := &Cluster{clock: clock.NewVirtual(Epoch), trace: &trace{}}
	c.checks = newChecks(c)
	return &txnModel{c.transacts(), map[int32]int64{}, map[int32][]byte{}}
}

func modelPartition(n int32) msg.TopicPartition {
	return msg.TopicPartition{Topic: msg.TopicID{9}, Partition: n}
}

// client begins a transaction, and says what its client knows about the end.
func (m *txnModel) client(id string, o outcome) *transaction {
	t := m.begin(&txnProducer{id: id})
	t.outcome = o
	return t
}

func (m *txnModel) append(partition int32, b record.Batch) {
	b.Stamp(m.ends[partition], 1)
	m.ends[partition] += int64(b.Count())
	m.cluster.checks.committed.log(modelPartition(partition)).next = m.ends[partition]
	m.logs[partition] = append(m.logs[partition], b...)
	m.wrote(modelPartition(partition), b)
}

// write appends values in a transaction of a producer.
func (m *txnModel) write(partition int32, producer int64, epoch int16, values ...[]byte) {
	for _, v := range values {
		b := record.Build([]record.Record{{Value: v}}, m.cluster.clock.Now())
		b.StampProducer(producer, epoch, 0)
		b.StampTransaction()
		m.append(partition, b)
	}
}

func (m *txnModel) end(producer int64, epoch int16, commit bool, partitions ...int32) {
	for _, p := range partitions {
		m.append(p, record.BuildMarker(record.Marker{ProducerID: producer, ProducerEpoch: epoch, Commit: commit}, m.cluster.clock.Now()))
	}
}

// read fetches a whole partition with read_committed, with a list of aborted transactions.
func (m *txnModel) read(partition int32, aborted ...kmsg.FetchResponseTopicPartitionAbortedTransaction) {
	id := modelPartition(partition)
	k := &committedReads{txns: m.transactions, id: id}
	m.reads = append(m.reads, k)
	k.got(id, 0, &kmsg.FetchResponseTopicPartition{RecordBatches: m.logs[partition], HighWatermark: m.ends[partition],
		AbortedTransactions: aborted})
}

func TestTransactionCheckers(t *testing.T) {
	abortedFrom := func(producer, offset int64) kmsg.FetchResponseTopicPartitionAbortedTransaction {
		return kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: producer, FirstOffset: offset}
	}
	for _, tt := range []struct {
		name   string
		do     func(*txnModel)
		broken string // part of the violation, "" for none
	}{
		{"a commit in two partitions", func(m *txnModel) {
			a := m.client("a", txnCommitted)
			m.write(0, 1, 0, a.value("x"), a.value("x"))
			m.write(1, 1, 0, a.value("x"))
			m.end(1, 1, true, 0, 1)
			m.read(0)
		}, ""},
		{"an abort that readers skip", func(m *txnModel) {
			m.write(0, 1, 0, m.client("a", txnAborted).value("x"))
			m.end(1, 1, false, 0)
			m.read(0, abortedFrom(1, 0))
		}, ""},
		{"a commit in one of two partitions", func(m *txnModel) {
			a := m.client("a", txnCommitting)
			m.write(0, 1, 0, a.value("x"))
			m.write(1, 1, 0, a.value("x"))
			m.end(1, 1, true, 0)
			m.end(1, 1, false, 1)
		}, "all or nothing: transaction 0 of a is committed, and aborted in partition"},
		{"a commit that is lost in one partition", func(m *txnModel) {
			a := m.client("a", txnCommitting)
			a.value("never written")
			m.write(0, 1, 0, a.value("x"))
			m.end(1, 1, true, 0)
		}, "1 of its 2 records are lost"},
		{"a commit that was acknowledged, and is lost", func(m *txnModel) { m.client("a", txnCommitted).value("x") }, "records are lost"},
		{"a commit that nobody asked for", func(m *txnModel) {
			m.write(0, 1, 0, m.client("a", txnAborting).value("x"))
			m.end(1, 1, true, 0)
		}, "its client has never committed it"},
		{"a record that is written twice", func(m *txnModel) {
			v := m.client("a", txnCommitted).value("x")
			m.write(0, 1, 0, v, v)
			m.end(1, 1, true, 0)
		}, "once: transaction 0 of a has its record 0 again"},
		{"a late record in the next transaction", func(m *txnModel) {
			late := m.client("a", txnAborted).value("x")
			m.write(0, 1, 0, late, m.client("a", txnCommitted).value("x"))
			m.end(1, 0, true, 0)
		}, "its client has never committed it"},
		{"a read of an aborted record", func(m *txnModel) {
			m.write(0, 1, 0, m.client("a", txnAborted).value("x"))
			m.end(1, 1, false, 0)
			m.read(0)
		}, "read committed: partition CQ"},
		{"a read that misses a committed record", func(m *txnModel) {
			m.write(0, 1, 0, m.client("a", txnCommitted).value("x"))
			m.end(1, 1, true, 0)
			m.write(0, 2, 0, m.client("b", txnCommitted).value("x"))
			m.end(2, 1, true, 0)
			m.read(0, abortedFrom(1, 0))
		}, "offset 0 is committed, and a client did not get it"},
		{"a read of an open transaction", func(m *txnModel) {
			m.write(0, 1, 0, m.client("a", txnCommitting).value("x"))
			m.read(0)
		}, "of a transaction that is open from offset 0 on"},
		{"a last stable offset behind an open transaction", func(m *txnModel) {
			m.write(0, 1, 0, m.client("a", txnCommitting).value("x"))
			m.stable(replicaOf{1, modelPartition(0)}, &msg.State{LastStable: 1, HighWatermark: 1})
		}, "a transaction is open from offset 0 on"},
		{"a last stable offset before the marker is shown", func(m *txnModel) {
			m.write(0, 1, 0, m.client("a", txnCommitted).value("x"))
			m.end(1, 1, true, 0)
			m.stable(replicaOf{1, modelPartition(0)}, &msg.State{LastStable: 1, HighWatermark: 1})
		}, "a transaction is open from offset 0 on"},
		{"a fenced producer that writes", func(m *txnModel) {
			m.initialised(1, 1)
			m.write(0, 1, 0, m.client("a", txnBegun).value("x"))
		}, "fenced producer"},
		{"transactions of one id in different orders", func(m *txnModel) {
			first, second := m.client("a", txnCommitted), m.client("a", txnCommitted)
			m.write(0, 1, 0, second.value("x"))
			m.end(1, 0, true, 0)
			m.write(0, 1, 0, first.value("x"))
			m.end(1, 0, true, 0)
		}, "they depend on each other: 0 began before 1, 1 wrote before 0"},
		{"transactions that read each other", func(m *txnModel) {
			a, b := m.client("a", txnCommitted), m.client("b", txnCommitted)
			a.kept[0], b.kept[0], a.records, b.records = 1, 1, 1, 1
			m.dependencies = []dependency{{&chainRecord{by: a}, b}, {&chainRecord{by: b}, a}}
		}, "0 was read by 1, 1 was read by 0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := newTxnModel()
			tt.do(m)
			m.all()
			if got := fmt.Sprint(m.cluster.Broken()); !strings.Contains(got, tt.broken) || tt.broken == "" && m.cluster.broken != nil {
				t.Errorf("got %s, want %q", got, tt.broken)
			}
		})
	}
}
