package replica

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

func newLoneLeader(t *testing.T) *driver {
	t.Helper()
	d, err := newDriver(1, []uint64{1}, replicatest.NewLog(), replicatest.TopicConfig(), time.UnixMilli(1))
	if err == nil {
		err = errors.Join(d.core.Campaign(), d.drive(), d.flush(-1))
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// countedAnswers reuses a request as soon as it is answered, as connections do.
type countedAnswers struct{ errs []error }

func (c *countedAnswers) Appended(a *msg.Append) {
	c.errs = append(c.errs, a.Err)
	*a = msg.Append{Sink: c}
}

func (c *countedAnswers) request(b record.Batch, acks int16) *msg.Append {
	return &msg.Append{Batches: []record.Batch{b}, Acks: acks, LeaderEpoch: -1, Sink: c}
}

func TestBrokenStateTripsItsAssertion(t *testing.T) {
	for want, breakState := range map[string]func(*Core){
		"entries are durable before they are acknowledged":               func(c *Core) { c.syncs.durable = c.syncs.requested },
		"consumers see only committed records":                           func(c *Core) { c.highWater = c.next },
		"the leader epoch never goes back":                               func(c *Core) { c.term-- },
		"a leader serves only after it has applied an entry of its term": func(c *Core) { c.term++ },
	} {
		t.Run(want, func(t *testing.T) {
			d := newLoneLeader(t)
			d.core.Append(new(countedAnswers).request(replicatest.Batch(-1, 0, 0, 1, 1), -1))
			if err := d.drive(); err != nil {
				t.Fatal(err)
			}
			d.core.State(d.now)
			defer func() {
				if got, ok := recover().(*invariants.Failure); !ok || got.Invariant != want {
					t.Errorf("got %v, want the assertion %q", got, want)
				}
			}()
			breakState(d.core)
			d.core.State(d.now)
			_ = d.drive()
		})
	}
}

func TestHaltFailsEachRequestOfAnInterruptedStepOnce(t *testing.T) {
	d, answers, halted := newLoneLeader(t), &countedAnswers{}, errors.New("halted")
	for _, acks := range []int16{0, 1, -1} {
		d.core.Append(answers.request(replicatest.Batch(-1, 0, 0, 1, 1), acks))
	}
	d.core.proposeGroup(d.core.queue.waiting(), d.core.Queued(), d.now) // the requests are still queued, too
	d.core.Halt(halted)
	d.core.Answer()
	if got := answers.errs; len(got) != 3 || got[0] != halted || got[1] != halted || got[2] != halted {
		t.Errorf("got the answers %v, want %v three times", got, halted)
	}
}

func TestDiskThatGetsRoomAdmitsNoUnregisteredTransaction(t *testing.T) {
	d, answers, full := newLoneLeader(t), &countedAnswers{}, errors.New("no room")
	d.core.Room = func(int) (err error) {
		err, full = full, nil
		return err
	}
	b := replicatest.Batch(5, 0, 0, 1, 1)
	b.StampTransaction()
	a := answers.request(b, 1)
	a.Transaction = &msg.AppendTransaction{TransactionalID: "x", Version: msg.TransactionV2}
	d.core.Append(a)
	if err := d.drive(); err != nil {
		t.Fatal(err)
	}
	if len(answers.errs) != 1 || answers.errs[0] == nil || d.log.NextOffset() != 0 {
		t.Errorf("got the answers %v and %d records, want one error and no record", answers.errs, d.log.NextOffset())
	}
}

// Other partitions fill the census on their own goroutines, so a producer can be forgotten between two looks at a request. A
// duplicate that was left to a second look would then begin a transaction that no coordinator knows.
func TestDuplicateOfEndedTransactionIsDecidedOnce(t *testing.T) {
	d, answers := newLoneLeader(t), &countedAnswers{}
	c, now := d.core, d.now.UnixMilli()
	b := replicatest.Batch(5, 0, 0, 1, 1)
	b.StampTransaction()
	c.producers.settle(b, c.commit, now)
	c.producers.settleMarker(record.Marker{ProducerID: 5, Commit: true}, 1, c.commit, now)
	a := answers.request(b, -1)
	a.Transaction = &msg.AppendTransaction{TransactionalID: "x", Version: msg.TransactionV1}
	if !c.awaitsRegistration(a, d.now) {
		c.producers.maxSettled = 0
		if dup, err := c.admit(a, now, d.now); dup == nil && err == nil {
			c.useRegistration(a, now)
		}
	}
	duplicate := a.Duplicate
	if c.Answer(); !duplicate || len(answers.errs) != 1 || answers.errs[0] != nil {
		t.Errorf("got duplicate %v and the answers %v, want one success as a duplicate", duplicate, answers.errs)
	}
}
