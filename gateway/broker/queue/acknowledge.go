package queue

import (
	"errors"
	"fmt"
	"time"
)

// Outcome is what a member says about a record that it holds.
type Outcome int8

// The first four have the numbers of Kafka's acknowledge types.
const (
	// Accept finishes the record.
	Accept Outcome = iota + 1
	// Release has it delivered again after the backoff, unless it is out of attempts.
	Release
	// Reject gives it up.
	Reject
	// Renew begins its lock anew.
	Renew
	// Return takes back a delivery that no application has seen. It does not count as an attempt.
	Return
)

// MaxDelay is the longest delay that an Ack may ask for.
const MaxDelay = 24 * time.Hour

// Ack is the outcome of adjacent records.
type Ack struct {
	First   int64   `json:"first"`
	Last    int64   `json:"last"`
	Outcome Outcome `json:"outcome"`
	// Delay replaces the group's backoff for a Release.
	Delay *time.Duration `json:"delay,omitempty"`
	// Reason goes into the dead letter, if a Reject or a Release gives the record up. It is lost with a failover.
	Reason string `json:"reason,omitempty"`
}

// The errors of Acknowledge wrap one of these.
var (
	ErrInvalid = errors.New("invalid acknowledgement")
	ErrNotHeld = errors.New("the member does not hold the record")
)

// Acknowledge applies all acks, which must ascend, or none. asKafka ignores offsets before the first unfinished record. Without it, a
// member may accept a record whose lock has expired, until that is delivered again or given up: otherwise a job that takes slightly longer
// than its lock would be done at each attempt, and become a dead letter. Who held such a record is not saved.
func (q *Queue) Acknowledge(member string, acks []Ack, asKafka bool, now time.Time) error {
	q.Tick(now)
	from := int64(0)
	if asKafka {
		from = q.start()
	}
	for i, a := range acks {
		if err := a.Check(); err != nil {
			return err
		}
		if i > 0 && a.First <= acks[i-1].Last {
			return fmt.Errorf("%w at offset %d: it is named twice, or out of order", ErrNotHeld, a.First)
		}
		if err := q.checkHeld(member, max(a.First, from), a, a.appliesTo(asKafka)); err != nil {
			return err
		}
	}
	for _, a := range acks {
		for e := range q.between(a.First, a.Last+1, a.appliesTo(asKafka)) {
			q.apply(e, &a, now)
		}
	}
	q.tidy()
	return nil
}

// Check returns an error for an Ack that no queue accepts.
func (a *Ack) Check() error {
	switch {
	case a.First < 0 || a.Last < a.First:
		return fmt.Errorf("%w: got the offsets %d to %d, want ascending ones from 0 on", ErrInvalid, a.First, a.Last)
	case a.Outcome < Accept || a.Outcome > Return:
		return fmt.Errorf("%w: got the unknown type %d", ErrInvalid, a.Outcome)
	case a.Delay != nil && a.Outcome != Release:
		return fmt.Errorf("%w: only a release can have a delay", ErrInvalid)
	case a.Delay != nil && (*a.Delay < 0 || *a.Delay > MaxDelay):
		return fmt.Errorf("%w: got the delay %v, want one from 0 to %v", ErrInvalid, *a.Delay, MaxDelay)
	case a.Reason != "" && a.Outcome != Release && a.Outcome != Reject:
		return fmt.Errorf("%w: only a release or a rejection can have a reason", ErrInvalid)
	}
	return nil
}

// appliesTo returns the phases of the records that an Ack may name.
func (a *Ack) appliesTo(asKafka bool) phaseSet {
	if a.Outcome == Accept && !asKafka {
		return 1<<locked | 1<<delayed | 1<<ready
	}
	return 1 << locked
}

// lapsedMark is a hash of a member, since its number ends with its last lock. The high bit tells it from 0 and from a saved holder.
func lapsedMark(member string) uint32 { return uint32(KeyOf([]byte(member))) | 1<<31 }

func (q *Queue) checkHeld(member string, first int64, a Ack, in phaseSet) error {
	if a.Outcome == Renew && !q.settings.Renews {
		return fmt.Errorf("%w any longer: the group has share.renew.acknowledge.enable=false", ErrNotHeld)
	}
	h, offset := q.holders.byMember[member], first
	for e := range q.between(first, min(a.Last, q.next)+1, in) {
		holds := e.phase == locked && h != nil && e.holder == h.number
		if e.offset != offset || !holds && (e.phase == locked || e.holder != lapsedMark(member)) {
			break
		}
		offset++
	}
	why := "another member has it now"
	switch e := q.find(offset); {
	case offset > a.Last:
		return nil
	case offset >= q.next:
		why = "it was not delivered, or its lock was lost with a failover"
	case e == nil:
		why = "it is finished already"
	case e.phase != locked:
		why = "its lock has ended"
	}
	return fmt.Errorf("%w at offset %d: %s", ErrNotHeld, offset, why)
}

func (q *Queue) apply(e *entry, a *Ack, now time.Time) {
	switch a.Outcome {
	case Accept:
		q.tally.Accepted++
		q.set(e, finished, 0)
	case Release:
		q.tally.Released++
		delay := q.backoff(e)
		if a.Delay != nil {
			delay = *a.Delay
		}
		e.released = e.released || e.deliveries == 1
		q.retry(e, now, delay)
	case Reject:
		q.tally.Rejected++
		q.giveUp(e, rejected)
	case Renew:
		q.set(e, locked, after(now, q.settings.Lock))
	case Return:
		e.deliveries--
		q.set(e, ready, 0)
	}
	if e.phase >= rejected {
		q.keepReason(e.offset, a.Reason)
	}
}

// Leave releases the records of a member that has gone, without a backoff.
func (q *Queue) Leave(member string, now time.Time) {
	h := q.holders.byMember[member]
	for e := range q.all(1 << locked) {
		if h != nil && e.holder == h.number {
			q.tally.Released++
			e.released = false
			q.retry(e, now, 0)
		}
	}
	q.tidy()
}

// retry ends a delivery that has failed.
func (q *Queue) retry(e *entry, now time.Time, delay time.Duration) {
	q.noteChange(e)
	switch {
	case int(e.deliveries) >= q.settings.DeliveryLimit:
		q.giveUp(e, exhausted)
	case delay > 0:
		q.set(e, delayed, after(now, delay))
	default:
		q.set(e, ready, 0)
	}
}

func (q *Queue) backoff(e *entry) time.Duration {
	delay, most := q.settings.Backoff, max(q.settings.Backoff, q.settings.MaxBackoff)
	for n := 1; n < int(e.deliveries) && delay < most; n++ {
		delay *= 2
	}
	return min(delay, most)
}
