package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/queue"
)

// reasonBytesPerRequest keeps a request within a NATS message, although JSON takes up to six bytes for one.
const reasonBytesPerRequest = 48 << 10

// ackState is what a worker has yet to tell its group. One request is in flight at a time, so the next has all that came up meanwhile.
type ackState struct {
	renewals, outcomes []jobAck
	// pauses is set if the last request has to be repeated.
	inFlight, pauses bool
	// roundTrip is the moving average of the requests' time. That of takes would include their waits.
	roundTrip time.Duration
	// unreported counts the failures of a worker without OnAckFailure, and last is the latest.
	unreported int
	last       error
}

// ackOf returns the acknowledgement for a handler's result, and reports the part of it that can't be sent.
func (w *worker) ackOf(j *heldJob, result error) jobAck {
	if result == nil {
		return newJobAck(j, queue.Accept)
	}
	a, text := newJobAck(j, queue.Release), result.Error()
	a.Reason = strings.ToValidUTF8(text[:min(len(text), queue.MaxReasonBytes)], "")
	v, ok := errors.AsType[*verdict](result)
	if !ok {
		return a
	}
	a.Outcome, a.Delay = v.outcome, v.delay
	switch {
	case w.session.isKafka() && v.delay != nil:
		w.report(j, fmt.Errorf("%w: Kafka's protocol can't carry the delay of %v, so the job is released with the group's backoff: "+
			"connect over NATS", errors.ErrUnsupported, *v.delay))
	case w.session.isKafka() && v.cause != nil:
		w.report(j, fmt.Errorf("%w: Kafka's protocol can't carry the reason %q, so the job is rejected without it: connect over NATS",
			errors.ErrUnsupported, a.Reason))
	case v.delay != nil && *v.delay > queue.MaxDelay:
		a.Delay = new(queue.MaxDelay)
		w.report(j, fmt.Errorf("%w: got the delay %v, so the job is released with the longest, %v", errors.ErrUnsupported,
			*v.delay, *a.Delay))
	}
	return a
}

// settle queues the last acknowledgement of a job.
func (w *worker) settle(a jobAck) {
	a.job.settled, a.deadline = true, w.client.clock.Now().Add(w.client.timeout)
	w.acks.outcomes = append(w.acks.outcomes, a)
}

// nextAcks returns the next request of a session. Renewals go alone, as Kafka's protocol fails a partition's acknowledgements
// together.
func (w *worker) nextAcks() []jobAck {
	s := &w.acks
	s.renewals = slices.DeleteFunc(s.renewals, func(a jobAck) bool { return a.job.lost || a.job.settled })
	s.outcomes = slices.DeleteFunc(s.outcomes, func(a jobAck) bool {
		if a.job.lost {
			w.acknowledged(a, errorf(kerr.InvalidRecordState, "its lock has ended"))
		}
		return a.job.lost
	})
	from := &s.outcomes
	if len(s.renewals) > 0 {
		from = &s.renewals
	}
	n := 0
	for size := 0; n < min(len(*from), jobsPerRequest) && size < reasonBytesPerRequest; n++ {
		if (*from)[n].job.session != (*from)[0].job.session {
			break
		}
		size += len((*from)[n].Reason)
	}
	next := slices.Clone((*from)[:n])
	*from = slices.Delete(*from, 0, n)
	slices.SortFunc(next, func(a, b jobAck) int {
		return cmp.Or(compareTopicPartitions(a.job.id().TopicPartition, b.job.id().TopicPartition), cmp.Compare(a.First, b.First))
	})
	return next
}

func (w *worker) sendAcks() {
	s := &w.acks
	if s.inFlight {
		return
	}
	if s.pauses {
		s.inFlight, s.pauses = true, false
		w.client.clock.AfterFunc(workerBackoff, func() { w.events <- func() { s.inFlight = false } })
		return
	}
	acks := w.nextAcks()
	if s.inFlight = len(acks) > 0; !s.inFlight {
		return
	}
	go func() {
		ctx, cancel := w.client.withTimeout(context.Background())
		began := w.client.clock.Now()
		errs := acks[0].job.session.acknowledge(ctx, acks)
		took := w.client.clock.Now().Sub(began)
		cancel()
		w.events <- func() {
			s.inFlight, s.roundTrip = false, s.roundTrip+(min(took, prefetchPatience)-s.roundTrip)/8
			for i, a := range acks {
				w.acknowledged(a, errs[i])
			}
		}
	}()
}

// acknowledged handles the result of an acknowledgement.
func (w *worker) acknowledged(a jobAck, err error) {
	j, now := a.job, w.client.clock.Now()
	switch {
	case a.Outcome == queue.Renew && err == nil:
		j.expires, j.renewAt = now.Add(j.lock), now.Add(j.lock/3)
	case a.Outcome == queue.Renew:
		// The handler continues until the lock would expire: a group that allows no renewals responds with the same code as for a lost one.
		w.calls.warn("a job's lock could not be renewed", "offset", j.Offset, "error", err)
		if mayPass(err) && !w.session.isKafka() {
			j.renewAt = now
		}
	case err != nil && mayPass(err) && !w.session.isKafka() && !j.lost && now.Before(a.deadline):
		a.repeated = true
		w.acks.outcomes, w.acks.pauses = append(w.acks.outcomes, a), true
	case err != nil && a.Outcome != queue.Return:
		w.report(j, err)
		fallthrough
	default:
		w.forget(j)
	}
}

func (w *worker) report(j *heldJob, err error) {
	err = fmt.Errorf("acknowledging offset %d of %v for share group %s: %w", j.Offset, j.id().TopicPartition, w.group, err)
	w.calls.warn("an acknowledgement has failed", "error", err)
	if w.onAckFailure != nil {
		w.onAckFailure(j.Job, err)
		return
	}
	w.acks.unreported, w.acks.last = w.acks.unreported+1, err
}

func (w *worker) unreportedFailures() error {
	if w.acks.unreported == 0 {
		return nil
	}
	return fmt.Errorf("failed acknowledgements: %d, which OnAckFailure would report at once; the last one: %w",
		w.acks.unreported, w.acks.last)
}
