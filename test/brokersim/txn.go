package brokersim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// transactions is everything that is known about transactions: what clients have done, and what the committed logs say.
type transactions struct {
	cluster *Cluster
	// begun are all transactions, by number.
	begun []*transaction
	logs  map[msg.TopicPartition]*txnLog
	// fences are the epochs that producers got, by producer id.
	fences map[int64][]fence
	chains map[msg.TopicID]*chain
	reads  []*committedReads
	// dependencies are the reads of transactions.
	dependencies []dependency
	// repeats is set by LateMessages, which uses random.
	repeats bool
	random  *rand.Rand
	// clients counts the scripts, which have a random stream each.
	clients uint64
}

// outcome is what a client knows about the end of its transaction.
type outcome int

const (
	txnBegun      outcome = iota
	txnAborting           // the client has sent an abort
	txnAborted            // that was acknowledged
	txnCommitting         // the client has sent a commit, with an unknown outcome
	txnCommitted          // that was acknowledged
)

// transaction is a transaction of a client. Its records hold its number, and are numbered themselves.
type transaction struct {
	number  int
	id      string // the transactional id
	records int
	outcome outcome
	// kept counts the records that the logs show as committed, by number. dropped is true if some are shown as aborted.
	kept    map[int]int
	dropped bool
	markers []commitMarker
}

// commitMarker is where a partition has committed a transaction.
type commitMarker struct {
	in     msg.TopicPartition
	offset int64
}

// transacts returns the cluster's transactions, and begins to observe them.
func (c *Cluster) transacts() *transactions {
	if c.txns == nil {
		c.txns = &transactions{cluster: c, logs: map[msg.TopicPartition]*txnLog{}, fences: map[int64][]fence{},
			chains: map[msg.TopicID]*chain{}, random: c.Stream(streamTransactions)}
	}
	return c.txns
}

// streamTransactions is the random stream of what happens to transactions. Each client has one of those that follow.
const streamTransactions = 1 << 20

// client starts a client with transactions.
func (k *transactions) client(name string, f func(*script)) {
	k.clients++
	k.cluster.script(fmt.Sprint(name, " ", k.clients), k.cluster.Stream(streamTransactions+k.clients), f)
}

func (k *transactions) begin(p *txnProducer) *transaction {
	t := &transaction{number: len(k.begun), id: p.id, kept: map[int]int{}}
	k.begun = append(k.begun, t)
	return t
}

// value returns the value of the transaction's next record: the transaction, the record's number in it, and content.
func (t *transaction) value(content string) []byte {
	t.records++
	return fmt.Appendf(nil, "%d/%d/%s", t.number, t.records-1, content)
}

// txnRecord is a record that was written in a transaction.
type txnRecord struct {
	txn     *transaction
	number  int
	offset  int64
	content string
}

// parse finds the transaction to which a value belongs.
func (k *transactions) parse(value []byte, offset int64) (r txnRecord, ok bool) {
	parts := bytes.SplitN(value, []byte("/"), 3)
	if len(parts) < 3 {
		return r, false
	}
	txn, err := strconv.Atoi(string(parts[0]))
	if err != nil || txn >= len(k.begun) {
		return r, false
	}
	number, err := strconv.Atoi(string(parts[1]))
	return txnRecord{k.begun[txn], number, offset, string(parts[2])}, err == nil
}

// records returns the records of a batch that clients have written in transactions. Offsets of groups have the value in
// their metadata.
func (k *transactions) records(id msg.TopicPartition, b record.Batch) (all []txnRecord) {
	for r, err := range b.Records() {
		if err != nil {
			k.cluster.violated("transactions", "partition %s: the batch at offset %d can't be read: %v", id, b.BaseOffset(), err)
			return nil
		}
		value := r.Value
		if id.Topic == k.cluster.offsets {
			value = offsetMetadata(r)
		}
		if parsed, ok := k.parse(value, r.Offset); ok {
			all = append(all, parsed)
		}
	}
	return all
}

// offsetMetadata returns the metadata of a committed offset, or nil if the record has none.
func offsetMetadata(r record.Record) []byte {
	v := kmsg.NewOffsetCommitValue()
	if len(r.Key) < 2 || binary.BigEndian.Uint16(r.Key) > OffsetKey || r.Value == nil || v.ReadFrom(r.Value) != nil {
		return nil
	}
	return []byte(v.Metadata)
}

// watchCoordinators watches the topics of coordinators once they exist.
func (c *Cluster) watchCoordinators() {
	for _, name := range []string{msg.TransactionsTopic, msg.OffsetsTopic} {
		if c.topicNamed(name) == nil {
			c.made(name)
		}
	}
}

// topicNamed returns a watched topic, or nil.
func (c *Cluster) topicNamed(name string) *topic {
	for _, t := range c.topics {
		if t.name == name {
			return t
		}
	}
	return nil
}

// sick describes the clients that have not finished since the last fault.
func (k *transactions) sick(to *strings.Builder) {
	for _, s := range k.cluster.scripts {
		if !s.done && !s.background {
			fmt.Fprintf(to, "\n%s has not finished", s.name)
		}
	}
}

// all checks everything that can only be checked at the end of the run.
func (k *transactions) all() {
	k.complete()
	for _, r := range k.reads {
		r.all()
	}
	k.ordered()
}
