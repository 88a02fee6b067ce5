package partitions

import (
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

const (
	// timestampsTime is how long one msg.ReadTimestamps may read, and timestampsOpenings how many idle logs it may open. Each group
	// coordinator sends one every ten seconds.
	timestampsTime     = 10 * time.Millisecond
	timestampsOpenings = 10
	// skippedReads limits the reads that pass markers and aborted records on the way to one timestamp.
	skippedReads = 12
)

// timestampReader is the actor that answers msg.ReadTimestamps. It is not the logReporter, whose requests must not wait for its reads.
type timestampReader struct {
	node      msg.NodeID
	directory msg.Directory
	// opening has the requests that wait for idle logs to open, the oldest first.
	opening []*msg.ReadTimestamps
}

// TimestampReader returns the actor msg.TimestampsName of a node.
func TimestampReader(node msg.NodeID, directory msg.Directory) actors.Spec {
	return actors.Spec{Name: msg.TimestampsName, New: func() actors.Actor { return &timestampReader{node: node, directory: directory} }}
}

func (*timestampReader) Started(*actors.Context) error { return nil }
func (*timestampReader) Idle(*actors.Context)          {}

func (r *timestampReader) Stopped(*actors.Context) {
	for _, q := range r.opening {
		q.Refuse(msg.ErrStopped)
	}
}

// Receive implements actors.Actor.
func (r *timestampReader) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *msg.ReadTimestamps:
		if r.openIdle(m) {
			r.opening = append(r.opening, m)
			c.After(openingTime, logsOpened{})
		} else {
			r.answer(c, m)
		}
	case logsOpened:
		r.answer(c, r.opening[0])
		r.opening = r.opening[1:]
	default:
		c.Log().Error().Type("message", m).Msg("unexpected message to the timestamps actor")
	}
}

// openIdle reports whether it has begun to open a log.
func (r *timestampReader) openIdle(q *msg.ReadTimestamps) bool {
	opened := 0
	for _, at := range q.Offsets {
		if p, hosted := r.directory.Partition(at.ID); hosted && opened < timestampsOpenings && beginOpening(p) {
			opened++
		}
	}
	return opened > 0
}

func (r *timestampReader) answer(c *actors.Context, q *msg.ReadTimestamps) {
	began := c.Now()
	for i, at := range q.Offsets {
		millis, now := int64(msg.UnknownTimestamp), c.Now()
		if p, hosted := r.directory.Partition(at.ID); hosted && (i == 0 || now.Sub(began) < timestampsTime) {
			if view := p.View(); view.State().ServesAsLeader(r.node, now) {
				millis = nextTimestamp(view, at.Offset)
			}
		}
		q.Timestamps = append(q.Timestamps, millis)
	}
	q.Answer(nil)
}

// nextTimestamp returns the latest timestamp in the batch that a consumer gets next at an offset, which needs no decompression. It is
// the only place where records are read for metrics, and never waits for a log.
func nextTimestamp(log msg.ReadableLog, offset int64) int64 {
	s := log.State()
	w := msg.Walk{Offset: max(offset, s.LogStart), MaxBytes: 512, Later: true}
	if w.Offset < s.LocalStart() {
		return estimateTimestamp(&s.Tier.Remote, w.Offset)
	}
	for range skippedReads {
		if w.Offset >= s.HighWatermark {
			return msg.NoTimestamp
		}
		w.Isolation = msg.ReadCommitted
		if w.Offset >= s.LastStable { // consumers wait for the records of an open transaction, too
			w.Isolation = msg.ReadUncommitted
		}
		for run, err := range w.Runs(log) {
			if err != nil {
				return msg.UnknownTimestamp
			}
			if len(run.Bytes) > 0 {
				return max(record.Batch(run.Bytes).MaxTimestamp(), msg.NoTimestamp)
			}
			w.Offset = run.Next
		}
		w.MaxBytes *= 2
	}
	return msg.UnknownTimestamp
}

// estimateTimestamp is the inverse of estimateOffset.
func estimateTimestamp(l *msg.RemoteLog, offset int64) int64 {
	if offset <= l.OldestEnd || l.End <= l.OldestEnd {
		return l.OldestTime
	}
	return l.OldestTime + int64(float64(offset-l.OldestEnd)/float64(l.End-l.OldestEnd)*float64(l.NewestTime-l.OldestTime))
}
