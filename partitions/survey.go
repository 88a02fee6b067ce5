package partitions

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/point"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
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
	if log, ok := r.log.(forkable); ok {
		q.Position.Compacted = log.CompactingTo() > 0
	}
	if q.Survey == nil {
		q.Answer(nil)
		return
	}
	o := &surveyOrder{request: q, survey: *q.Survey, of: *r.spec}
	if o.survey.From == -1 {
		o.survey.From = now.LogStart
	}
	if paused := o.survey.Resume; paused != nil && (paused.Paused == nil || paused.Paused.Next < now.LogStart) {
		o.survey.Resume = nil // retention has deleted all that was read, so it begins again
	}
	var readable bool
	o.reader, readable = r.log.Reader().(frameReader)
	switch s := o.survey; {
	case !readable:
		q.Answer(msg.Errorf(kerr.InvalidRequest, "forking partition %s of %s: it has no files that can be shared", r.spec.ID, r.spec.Topic))
	case min(s.From, s.End) < now.LogStart || s.To > now.End:
		q.Answer(msg.Errorf(kerr.OffsetOutOfRange, "forking partition %s of %s at offset %d: its records have the offsets %d to %d",
			r.spec.ID, r.spec.Topic, s.End, now.LogStart, now.End))
	default:
		r.host.startForker("survey/"+r.spec.ID.String(), o)
	}
}

// surveyOrder has a forker carry out a survey.
type surveyOrder struct {
	request *msg.SurveyPartition
	survey  msg.Survey
	reader  frameReader
	of      replica.Spec
}

func (*surveyOrder) Bytes() int { return 0 }

// Refuse answers the request.
func (o *surveyOrder) Refuse(err error) { o.request.Answer(err) }

func (o *surveyOrder) carryOut(h *Host) (err error) {
	clock := h.o.System.Clock()
	began := clock.Now()
	o.request.Findings, err = surveyLog(o.reader, o.survey, &o.of, func() bool { return clock.Now().Sub(began) >= surveyStep })
	return err
}

// surveyLog carries out a survey, until pause returns true after a frame. It blocks on the disk.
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
