package partitions

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/point"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/remote"
)

const (
	// surveyAgain is the delay before a survey is tried again while committed entries have yet to be applied.
	surveyAgain = 2 * time.Millisecond
	// surveyStep is how long a survey reads before it pauses and responds. It is far less than the timeouts of requests.
	surveyStep = time.Second
)

// survey answers what the point of a fork depends on. If batches have to be read for that, a forker does it.
func (r *replicaActor) survey(c *actors.Context, q *msg.SurveyPartition) {
	now, err := r.core.ForkPoint(-1, c.Now())
	switch {
	case err != nil:
		q.Answer(err)
		return
	case now == nil:
		self := c.Self()
		r.host.o.System.Clock().AfterFunc(surveyAgain, func() {
			if err := self.Post(q); err != nil {
				q.Refuse(err)
			}
		})
		return
	}
	q.Position = msg.Position{End: now.End, Open: now.Open, From: now.End, Start: now.LogStart, Sealed: r.core.Sealed()}
	q.Position.Compacted = r.log.CompactingTo() > 0
	if q.Survey == nil {
		q.Answer(nil)
		return
	}
	o := &surveyOrder{request: q, survey: *q.Survey, of: *r.spec, running: &r.surveys}
	if o.survey.From == -1 {
		o.survey.From = now.LogStart
	}
	if paused := o.survey.Resume; paused != nil && (paused.Paused == nil || paused.Paused.Next < now.LogStart) {
		o.survey.Resume = nil // retention has deleted all that was read, so it begins again
	}
	o.reader = r.surveyReader()
	switch s := o.survey; {
	case o.reader == nil:
		q.Answer(msg.Errorf(kerr.InvalidRequest, "forking partition %s of %s: it has no files that can be shared", r.spec.ID, r.spec.Topic))
	case min(s.From, s.End) < now.LogStart || s.To > now.End:
		q.Answer(msg.Errorf(kerr.OffsetOutOfRange, "forking partition %s of %s at offset %d: its records have the offsets %d to %d",
			r.spec.ID, r.spec.Topic, s.End, now.LogStart, now.End))
	case r.published.Tier != nil: // the reader blocks on object storage
		host := r.host
		r.surveys.Add(1)
		host.o.Go(func() { o.Refuse(o.carryOut(host)) })
	default:
		r.surveys.Add(1)
		r.host.startForker("survey/"+r.spec.ID.String(), o)
	}
}

// frameReader reads the frames of a log from its files, or also from its objects.
type frameReader interface {
	Frames(from, to int64) iter.Seq2[wal.Frame, error]
}

// surveyOrder has a forker carry out a survey.
type surveyOrder struct {
	request *msg.SurveyPartition
	survey  msg.Survey
	reader  frameReader
	of      replica.Spec
	running *atomic.Int32 // counts the order until it is answered
}

func (*surveyOrder) Bytes() int { return 0 }

// Refuse answers the request.
func (o *surveyOrder) Refuse(err error) {
	o.running.Add(-1)
	o.request.Answer(err)
}

func (o *surveyOrder) carryOut(h *Host) (err error) {
	clock := h.o.System.Clock()
	began := clock.Now()
	o.request.Findings, err = surveyLog(o.reader, o.survey, &o.of, func() bool { return clock.Now().Sub(began) >= surveyStep })
	return err
}

// surveyLog carries out a survey, until pause returns true after a frame. It blocks on the disk, and on object storage.
func surveyLog(r frameReader, s msg.Survey, of *replica.Spec, pause func() bool) (msg.Findings, error) {
	surveyor := point.NewSurveyor(s)
	for frame, err := range r.Frames(surveyor.First(), s.To) {
		if err == nil {
			err = replica.EachBatch(frame, surveyor.Add)
		}
		switch {
		case err != nil:
			code := kerr.KafkaStorageError
			if errors.Is(err, wal.ErrCompacted) { // retention was faster
				code = kerr.OffsetOutOfRange
			}
			return msg.Findings{}, msg.Errorf(code, "forking partition %s of %s: reading its transactions: %v", of.ID, of.Topic, err)
		case surveyor.Done():
			return surveyor.Findings(), nil
		case frame.NextOffset() < s.To && pause():
			return surveyor.Pause(frame.NextOffset()), nil
		}
	}
	return surveyor.Findings(), nil
}

// surveyReader returns the frames that a survey needs, or nil if the log has no files.
func (r *replicaActor) surveyReader() frameReader {
	v := view{state: r.published, reader: r.log.Reader()}
	local := v.files()
	if local == nil || v.state.Tier == nil {
		return local
	}
	return &tieredFrames{local, v.localStart(), upload.ManifestOf(&v.state.Tier.Remote), r.host.getObjects(context.Background())}
}

// tieredFrames reads a tiered log for a survey, so it skips objects without transactions. It blocks on object storage.
type tieredFrames struct {
	frameReader // of the local files
	localStart  int64
	manifest    remote.Ref
	get         remote.Get
}

func (t *tieredFrames) Frames(from, to int64) iter.Seq2[wal.Frame, error] {
	return func(yield func(wal.Frame, error) bool) {
		if from < t.localStart && !t.yieldRemote(from, min(to, t.localStart), yield) || to <= t.localStart {
			return
		}
		t.frameReader.Frames(max(from, t.localStart), to)(yield)
	}
}

func (t *tieredFrames) yieldRemote(from, to int64, yield func(wal.Frame, error) bool) (more bool) {
	m, err := remote.ReadManifest(t.get, t.manifest)
	if err != nil {
		yield(nil, err)
		return false
	}
	for o, err := range m.Objects(t.get, from) {
		switch {
		case err != nil:
			yield(nil, err)
			return false
		case o.Start >= to:
			return true
		case !o.Transactional:
			continue
		}
		for f, err := range o.Frames(t.get, from, to) {
			if !yield(f, err) || err != nil {
				return false
			}
		}
	}
	return true
}
