package partitions

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// openingTime is how long a msg.ReadHorizons waits for idle logs. The actor must not block on them.
const openingTime = time.Second

// logsOpened ends that wait. It is also the msg.Waiter that opens a log.
type logsOpened struct{}

func (logsOpened) Bytes() int    { return 0 }
func (logsOpened) Wake()         {}
func (logsOpened) Expired() bool { return false }

// beginOpening opens a log in the background if it is idle and has records, and reports whether it does.
func beginOpening(p msg.Partition) bool {
	s := p.View().State()
	return s.Idle && s.LogStart < s.HighWatermark && p.Post(&msg.Wait{Offset: s.LogStart, Epoch: s.Epoch, Waiter: logsOpened{}}) == nil
}

func (r *logReporter) openForHorizons(c *actors.Context, q *msg.ReadHorizons) {
	opens := false
	for _, l := range q.Logs {
		if p, hosted := r.directory.Partition(l.ID); hosted && l.Time >= 0 && beginOpening(p) {
			opens = true
		}
	}
	if opens {
		r.opening = append(r.opening, q)
		c.After(openingTime, logsOpened{})
	} else {
		r.readHorizons(q, c.Now())
	}
}

func (r *logReporter) readHorizons(q *msg.ReadHorizons, now time.Time) {
	for _, l := range q.Logs {
		q.Horizons = append(q.Horizons, r.horizon(l, now))
	}
	q.Answer(nil)
}

func (r *logReporter) horizon(l msg.LogLimits, now time.Time) msg.Horizon {
	h := msg.Horizon{ByTime: -1, BySize: -1}
	p, hosted := r.directory.Partition(l.ID)
	if !hosted {
		return h
	}
	view := p.View()
	s := view.State()
	if !s.ServesAsLeader(r.node, now) {
		return h
	}
	if l.Bytes >= 0 {
		h.BySize = min(max(offsetOfLastBytes(extentsOf(view), l.Bytes), s.LogStart), s.HighWatermark)
	}
	if l.Time < 0 || s.Idle {
		return h
	}
	if searchesRemotely(s, s.LocalStart(), l.Time) {
		h.ByTime = max(s.LogStart, estimateOffset(&s.Tier.Remote, l.Time))
		return h
	}
	if found, err := view.OffsetForTime(l.Time, msg.ReadUncommitted); err == nil && found.Offset >= 0 {
		h.ByTime = found.Offset
	} else if err == nil {
		h.ByTime = s.HighWatermark
	}
	return h
}

// extentsOf divides a log into parts of known sizes: its files, or else the whole log.
func extentsOf(of msg.View) []wal.Segment {
	s := of.State()
	whole := wal.Segment{BaseOffset: s.LogStart, NextOffset: s.HighWatermark, Bytes: s.Size}
	if s.Tier != nil && s.Tier.Remote.Exists() {
		whole.Bytes = s.Tier.Remote.Bytes + s.Tier.Backlog
	} else if v, local := of.(*view); local && v.reader != nil && v.reader.Files() != nil {
		return v.reader.Files().Segments()
	}
	return []wal.Segment{whole}
}

// offsetOfLastBytes returns where the last bytes of a log begin, or 0 if it has no more. It assumes that the records of an extent have
// one size.
func offsetOfLastBytes(extents []wal.Segment, bytes int64) int64 {
	for _, e := range slices.Backward(extents) {
		if e.Bytes > bytes {
			return e.BaseOffset + int64(float64(e.Bytes-bytes)/float64(e.Bytes)*float64(e.NextOffset-e.BaseOffset))
		}
		bytes -= e.Bytes
	}
	return 0
}

// estimateOffset returns the offset for a time up to l.NewestTime, assuming a steady rate. Monitoring must not read object storage.
func estimateOffset(l *msg.RemoteLog, ts int64) int64 {
	if ts <= l.OldestTime {
		return l.Start
	}
	return l.OldestEnd + int64(float64(ts-l.OldestTime)/float64(l.NewestTime-l.OldestTime)*float64(l.End-l.OldestEnd))
}
