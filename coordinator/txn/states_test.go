package txn

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// answersByState lists how each request is answered in each state. The producer has epoch 5 and had epoch 4 before; the
// request has the epoch in the second column, or a foreign producer id. Codes are those of Kafka 4.3.1, except that
// requests wait where Kafka answers CONCURRENT_TRANSACTIONS.
//
//	waits    the request waits until the transaction has ended
//	new      a new epoch or a new transaction
//	same     answered again, and nothing changes
//	fenced   PRODUCER_FENCED
//	invalid  INVALID_TXN_STATE
//	late     INVALID_TXN_STATE as msg.ErrAbortedBeforeCommit
//	mapping  INVALID_PRODUCER_ID_MAPPING
//	missing  partitions fail with TRANSACTION_ABORTABLE
//
// InitTransactions with the previous epoch is a repeated request, which gets the current epoch once more.
const answersByState = `
request    epoch    Empty    Ongoing  PrepareCommit PrepareAbort CompleteCommit CompleteAbort
init       none     new      waits    waits         waits        new            new
init       5        new      waits    waits         waits        new            new
init       4        new      fenced   waits         waits        new            new
init       3        fenced   fenced   fenced        fenced       fenced         fenced
init       6        fenced   fenced   fenced        fenced       fenced         fenced
init       foreign  fenced   fenced   fenced        fenced       fenced         fenced
add        5        new      new      waits         waits        new            new
add        4        fenced   fenced   fenced        fenced       fenced         fenced
add        6        fenced   fenced   fenced        fenced       fenced         fenced
add        foreign  mapping  mapping  mapping       mapping      mapping        mapping
verify     5        missing  same     waits         waits        missing        missing
verify     4        fenced   fenced   fenced        fenced       fenced         fenced
verify     foreign  mapping  mapping  mapping       mapping      mapping        mapping
commit     5        invalid  new      waits         waits        invalid        invalid
commit     4        fenced   fenced   same          late         same           late
commit     3        fenced   fenced   fenced        fenced       fenced         fenced
commit     foreign  mapping  mapping  mapping       mapping      mapping        mapping
abort      5        new      new      waits         waits        new            new
abort      4        fenced   fenced   invalid       same         invalid        same
abort      6        fenced   fenced   fenced        fenced       fenced         fenced
commit-v1  5        invalid  new      same          invalid      same           invalid
commit-v1  4        fenced   fenced   fenced        fenced       fenced         fenced
abort-v1   5        invalid  new      invalid       same         invalid        same
abort-v1   4        fenced   fenced   fenced        fenced       fenced         fenced
kill       none     invalid  new      invalid       same         invalid        invalid
`

func TestAnswersByState(t *testing.T) {
	rows := strings.Split(strings.TrimSpace(answersByState), "\n")
	states := strings.Fields(rows[0])[2:]
	for _, row := range rows[1:] {
		cells := strings.Fields(row)
		for i, want := range cells[2:] {
			if got := answerInState(t, status(i), cells[0], cells[1]); got != want {
				t.Errorf("%s with epoch %s in state %s: %s, want %s", cells[0], cells[1], states[i], got, want)
			}
		}
	}
}

// answerInState returns how a request is answered in a state, in the words of the table.
func answerInState(t *testing.T, in status, kind, epoch string) string {
	s := newCoreTest(t)
	s.hold = true
	at := s.partition("t-0")
	x := &transaction{id: "x", state: state{status: in, version: 2, producer: 7, epoch: 5, previousEpoch: 4, previous: noID, next: noID,
		timeout: time.Minute, updated: s.now}}
	if in == ongoing || in.ending() {
		x.partitions, x.started = []partition{{at.TopicPartition, at.Name}}, s.now
	}
	s.core.transactions["x"] = x
	if in.ending() {
		s.core.requestMarkers(x)
	}
	s.run()
	before := x.state

	p := msg.Producer{TransactionalID: "x", ID: 7}
	switch epoch {
	case "none":
		p.ID, p.Epoch = noID, noEpoch
	case "foreign":
		p.ID = 8
	default:
		p.Epoch = int16(number(epoch))
	}
	q := requestOf(kind, p, at)
	answer := "waits"
	q.(interface{ Slot() *msg.Completion }).Slot().Done = func(err error) { answer = describeOutcome(q, err) }
	s.core.Handle(q, s.now)
	s.run()
	changed := !reflect.DeepEqual(before, x.state)
	if answer == "ok" {
		answer = map[bool]string{true: "new", false: "same"}[changed]
	} else if changed && answer != "waits" {
		t.Errorf("%s with epoch %s was refused in state %s, and changed it to %+v", kind, epoch, in, x.state)
	}
	return answer
}

func requestOf(kind string, p msg.Producer, at msg.TransactionPartitionID) request {
	kind, v1 := strings.CutSuffix(kind, "-v1")
	version := msg.TransactionV2
	if v1 {
		version = msg.TransactionV1
	}
	switch kind {
	case "init":
		return &msg.InitTransactions{Producer: p, Timeout: time.Second}
	case "add":
		at.Partition = 1
		return &msg.AddToTransaction{Producer: p, Version: version, Partitions: []msg.TransactionPartitionID{at}}
	case "verify":
		return &msg.AddToTransaction{Producer: p, Version: version, VerifyOnly: true, Partitions: []msg.TransactionPartitionID{at}}
	case "kill":
		return &msg.AbortTransaction{TransactionalID: p.TransactionalID}
	}
	return &msg.EndTransaction{Producer: p, Version: version, Commit: kind == "commit"}
}

func describeOutcome(q request, err error) string {
	if err == nil {
		if add, is := q.(*msg.AddToTransaction); is && add.Partitions[0].Err != nil {
			return "missing"
		}
		return "ok"
	}
	if errors.Is(err, msg.ErrAbortedBeforeCommit) {
		return "late"
	}
	switch c := code(err); c {
	case "PRODUCER_FENCED":
		return "fenced"
	case "INVALID_TXN_STATE":
		return "invalid"
	case "INVALID_PRODUCER_ID_MAPPING":
		return "mapping"
	default:
		return c
	}
}
