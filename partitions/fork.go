package partitions

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/point"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// A replica makes the beginning of a fork (replica/fork.go) in these steps:
//
//	actor     determines the point, or waits until it has all records before it
//	actor     seals the file with the last of them, and waits until all entries in it are committed here
//	actor     has everything synced, and holds the files
//	forker    an actor of its own links the files into the new log, which may block
//
// The fork shares the files as retention and compaction have left them. It is rejected if compaction has removed a value that it
// needs: because of a record after its point, or because of a transaction that it aborts.
//
// The new log is deleted if no partition was created with it after a while.

const (
	// forkTimeout limits how long a replica waits until it has the records for a fork.
	forkTimeout = 10 * time.Second
	// abandonedForkAge is when a log is deleted for which no partition was created. The request to create it has failed
	// long before that.
	abandonedForkAge = 10 * time.Minute
)

// waitingFork is a request that waits for records, or for their commit.
type waitingFork struct {
	*msg.ForkPartition
	since time.Time
	// past is set if the point was determined here and lies in the past, so that it is not known which transactions were
	// open there.
	past bool
}

// fork queues a request. advanceForks goes on with it after each step.
func (r *replicaActor) fork(c *actors.Context, q *msg.ForkPartition) {
	if r.log.Files() == nil || r.spec.ID.Topic == msg.MetadataTopicID {
		q.Answer(msg.Errorf(kerr.InvalidRequest, "forking partition %s of %s: it has no files that can be shared", r.spec.ID, r.spec.Topic))
		return
	}
	r.forks = append(r.forks, &waitingFork{ForkPartition: q, since: c.Now()})
	c.After(forkTimeout, forksDue{})
}

// forksDue reminds a replica to refuse the forks that have waited too long.
type forksDue struct{}

func (forksDue) Bytes() int { return 0 }

// advanceForks begins the forks for which everything is here.
func (r *replicaActor) advanceForks(c *actors.Context) {
	waiting := r.forks
	r.forks = nil
	for _, q := range waiting {
		begun, err := r.beginFork(c, q)
		switch {
		case err != nil:
			q.Answer(err)
		case !begun && c.Now().Sub(q.since) >= forkTimeout:
			q.Answer(msg.Errorf(kerr.RequestTimedOut, "forking partition %s of %s: the records before the point were not committed here "+
				"within %s", r.spec.ID, r.spec.Topic, forkTimeout))
		case !begun:
			r.forks = append(r.forks, q)
		}
	}
}

// refuseForks refuses the forks that wait, because the log is closed.
func (r *replicaActor) refuseForks(err error) {
	for _, q := range r.forks {
		q.Answer(err)
	}
	r.forks = nil
}

// beginFork has a fork made if everything is here. It returns false if the request has to wait.
func (r *replicaActor) beginFork(c *actors.Context, q *waitingFork) (begun bool, err error) {
	if err := r.core.Damage(); err != nil {
		return false, err
	}
	if q.Point == nil {
		if q.Point, err = r.core.ForkPoint(q.End, c.Now()); q.Point == nil {
			return false, err
		}
		q.past = q.Chosen == nil && q.Point.End < r.published.HighWatermark
		if q.Chosen != nil {
			q.Point.Open, q.Point.Revoked = q.Chosen.Open, q.Chosen.Revoked
		}
	}
	if r.published.HighWatermark < q.Point.End {
		return false, nil
	}
	if r.published.LogStart > q.Point.LogStart {
		return false, msg.Errorf(kerr.OffsetOutOfRange, "forking partition %s of %s: records from offset %d on were deleted here, up to %d",
			r.spec.ID, r.spec.Topic, q.Point.LogStart, r.published.LogStart)
	}
	if err := r.checkForkHasFiles(q.Point); err != nil {
		return false, err
	}
	log, compactingTo := r.log.Files(), r.log.CompactingTo()
	if q.Point.End < compactingTo {
		return false, msg.Errorf(kerr.OffsetOutOfRange,
			"forking partition %s of %s at offset %d: its records were compacted up to offset %d since, so the values that keys had at "+
				"that point are gone; fork it at that offset or a later one", r.spec.ID, r.spec.Topic,
			q.Point.End, compactingTo)
	}
	last, sealed := log.FileWith(q.Point.End)
	if !sealed {
		if err := r.log.Roll(); err != nil {
			return false, msg.Errorf(kerr.KafkaStorageError, "forking partition %s of %s: %v", r.spec.ID, r.spec.Topic, err)
		}
	}
	if r.core.Applied() < last {
		return false, nil
	}
	offer, err := log.OfferFrom(0, max(last, r.log.FirstIndex()-1), nil)
	if err != nil {
		return false, msg.Errorf(kerr.KafkaStorageError, "forking partition %s of %s: %v", r.spec.ID, r.spec.Topic, err)
	}
	order := &forkOrder{request: q.ForkPartition, offer: offer, of: *r.spec, compactingTo: compactingTo}
	if q.past && q.Transactions {
		order.reader = r.surveyReader()
		order.survey = msg.Survey{From: q.Point.LogStart, End: q.Point.End, To: q.Point.End}
		if order.compactingTo > 0 { // only then does it matter how the source has ended the transactions
			order.survey.To = r.published.HighWatermark
		}
	}
	r.log.Sync(nil, func(err error) {
		if err != nil {
			order.Refuse(err)
			return
		}
		r.host.startFork(order)
	})
	return true, nil
}

// forkOrder has a fork made from an offer.
type forkOrder struct {
	request      *msg.ForkPartition
	offer        *wal.Offer
	of           replica.Spec
	compactingTo int64 // of the offered log
	// reader, if it is set, finds the transactions that were open at a point in the past, with survey.
	reader frameReader
	survey msg.Survey
	// remote is set if the point lies within the objects.
	remote *wal.RemoteBeginning
}

func (*forkOrder) Bytes() int { return 0 }

// Refuse releases the files, and answers the request.
func (o *forkOrder) Refuse(err error) {
	o.offer.Close()
	o.request.Answer(err)
}

// findOpen carries out the survey, unless there is none or that is done.
func (o *forkOrder) findOpen() error {
	if o.reader == nil {
		return nil
	}
	found, err := surveyLog(o.reader, o.survey, &o.of, func() bool { return false })
	if err != nil {
		return err
	}
	at := point.Conclude(&found, nil)
	o.request.Point.Open, o.request.Point.Revoked, o.reader = at.Open, at.Revoked, nil
	return nil
}

func (o *forkOrder) carryOut(h *Host) (err error) {
	q := o.request
	if err := o.findOpen(); err != nil {
		return err
	}
	if first := q.Point.Revoked; first != nil && *first < o.compactingTo {
		return msg.Errorf(kerr.OffsetOutOfRange, "forking partition %s of %s at offset %d: a transaction that was open there has been "+
			"compacted since, so the values that it replaced are gone; fork it at a later point", o.of.ID, o.of.Topic, q.Point.End)
	}
	q.Last, q.Term, err = h.store.Files().Fork(q.Fork.String(), o.offer, wal.ForkPlan{
		End:    q.Point.End,
		Cut:    func(frame wal.Frame) (wal.Frame, error) { return replica.CutFrame(frame, q.Point.End, h.o.newMemory()) },
		After:  func(term uint64) wal.Frame { return replica.ForkCommits(q.Point, term) },
		State:  func(last, term uint64) ([]byte, error) { return replica.ForkState(o.ownPoint(), last, term) },
		Remote: o.remote,
	})
	if err != nil {
		return msg.Errorf(kerr.KafkaStorageError, "forking partition %s of %s: %v", o.of.ID, o.of.Topic, err)
	}
	h.o.System.Clock().AfterFunc(abandonedForkAge, func() { h.deleteAbandoned(q.Fork) })
	return nil
}

// forkerOrder is what a forker does. Refuse gets the result, also if that is nil.
type forkerOrder interface {
	msg.Request
	carryOut(*Host) error
}

// forker is the actor that carries out one order. It may block on the disk.
type forker struct{ host *Host }

var _ actors.Actor = (*forker)(nil)

func (f *forker) Started(*actors.Context) error { return nil }
func (f *forker) Idle(*actors.Context)          {}
func (f *forker) Stopped(*actors.Context)       {}

func (f *forker) Receive(c *actors.Context, m msg.Message) {
	o := m.(forkerOrder)
	o.Refuse(o.carryOut(f.host))
	f.host.o.System.Stop(c.Self(), nil)
}

// startForker has an order carried out by an actor of its own.
func (h *Host) startForker(name string, o forkerOrder) {
	ref, err := h.o.System.Spawn(actors.Spec{
		Name:    fmt.Sprint(name, "/", h.forkers.Add(1)),
		New:     func() actors.Actor { return &forker{host: h} },
		Restart: func(int) (time.Duration, bool) { return 0, false },
	})
	if err == nil {
		err = ref.Post(o)
	}
	if err != nil {
		o.Refuse(fmt.Errorf("starting %s: %w", name, err))
	}
}

// deleteAbandoned deletes the log of a fork if no partition was created with it.
func (h *Host) deleteAbandoned(id msg.TopicPartition) {
	if _, here := h.partitions.Load(id); !here {
		h.Delete(id, nil)
	}
}
