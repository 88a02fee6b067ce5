package group

import (
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/wal/record"
)

// writtenLog is a log, with each record in a batch of its own, unless it is part of a transaction.
type writtenLog []record.Batch

// add appends what a core has written.
func (l *writtenLog) add(out statelog.Effects, now time.Time) {
	from := 0
	plain := func(to int) {
		for _, r := range out.Records[from:to] {
			*l = append(*l, record.Build([]record.Record{r}, now))
		}
		from = to
	}
	for _, b := range out.Batches {
		plain(b.After)
		*l = append(*l, b.Batch)
	}
	plain(len(out.Records))
}

func (l writtenLog) records() []record.Record {
	var all []record.Record
	for _, b := range l {
		for r := range b.Records() {
			all = append(all, r)
		}
	}
	return all
}

// replay replays a log, and calls unreadable for records that can't be read.
func (l writtenLog) replay(c *core, unreadable func(error)) {
	for _, b := range l {
		for r, err := range b.Records() {
			if err == nil {
				err = c.Replay(b, r)
			}
			if err != nil {
				unreadable(err)
			}
		}
	}
}

// describeBatch prints the records of a batch, and which transaction they are part of.
func describeBatch(b record.Batch) string {
	if b.Control() {
		m, err := b.Marker()
		if err != nil {
			return err.Error() + "\n"
		}
		return fmt.Sprintf("%s of producer %d/%d, coordinator epoch %d\n", map[bool]string{true: "commit", false: "abort"}[m.Commit],
			m.ProducerID, m.ProducerEpoch, m.CoordinatorEpoch)
	}
	text := ""
	for r := range b.Records() {
		text += short(describeRecord(r))
		if b.Transactional() {
			text += fmt.Sprintf(", pending for producer %d/%d", b.ProducerID(), b.ProducerEpoch())
		}
		text += "\n"
	}
	return text
}

// transactionOf reads version=2 producer=7/0, where a commit is part of a transaction.
func (a arguments) transaction() *msg.OffsetsTransaction {
	if !a.has("producer") {
		return nil
	}
	id, epoch := a.producer()
	return &msg.OffsetsTransaction{Producer: msg.Producer{TransactionalID: a.text("txn", "x"), ID: id, Epoch: epoch},
		Version: msg.TransactionVersion(a.number("version", 2))}
}

func (a arguments) producer() (id int64, epoch int16) {
	if _, err := fmt.Sscanf(a.text("producer", ""), "%d/%d", &id, &epoch); err != nil {
		a.t.Fatalf("producer=%s: %v", a.text("producer", ""), err)
	}
	return id, epoch
}

func (a arguments) markers(asked msg.Completion) *msg.WriteMarkers {
	id, epoch := a.producer()
	return &msg.WriteMarkers{Completion: asked, Markers: []msg.Marker{{ProducerID: id, Epoch: epoch, Commit: a.has("commit"),
		Version: msg.TransactionVersion(a.number("version", 2)), CoordinatorEpoch: int32(a.number("coordinator", 1)),
		Number: int64(a.number("number", 0))}}}
}

// answerQuestion gives the core the answer of a transaction coordinator to its oldest open question, or to the latest.
func (s *coreTest) answerQuestion(d *datadriven.TestData) {
	a := argumentsOf(s.t, d)
	if len(s.questions) == 0 {
		s.t.Fatalf("%s: there is no question", d.Pos)
	}
	n := 0
	if a.has("latest") {
		n = len(s.questions) - 1
	}
	answer := registered{question: s.questions[n]}
	s.questions = append(s.questions[:n:n], s.questions[n+1:]...)
	for _, e := range []*kerr.Error{kerr.ConcurrentTransactions, kerr.ProducerFenced, kerr.InvalidProducerIDMapping} {
		if a.has(e.Message) {
			answer.err = e
		}
	}
	if a.has(kerr.TransactionAbortable.Message) {
		answer.question.Partitions[0].Err = kerr.TransactionAbortable
	}
	s.core.Receive(answer, s.now)
}

func describeQuestion(q *msg.AddToTransaction) string {
	what := "register"
	if q.VerifyOnly {
		what = "verify"
	}
	p := q.Partitions[0]
	return fmt.Sprintf("to the coordinator of %s: %s partition %d of %s for producer %d/%d\n", q.Producer.TransactionalID, what,
		p.Partition, p.Name, q.Producer.ID, q.Producer.Epoch)
}

func describePendingOffsets(all []msg.PendingOffset) string {
	var text strings.Builder
	for _, p := range all {
		fmt.Fprintf(&text, "\n  %s/%d at %d once transaction %q of producer %d/%d is committed", p.Topic, p.Partition, p.Offset,
			p.Producer.TransactionalID, p.Producer.ID, p.Producer.Epoch)
	}
	return text.String()
}
