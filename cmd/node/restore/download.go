package restore

import (
	"fmt"
	"iter"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
	"github.com/troupe/troupe/wal/remote"
)

func hasRecords(p *msg.PointPartition) bool { return p.Remote != nil && p.LogStart < p.End }

// objectsOf iterates over the objects with a partition's records. It ends with an error if they don't cover all its offsets.
func objectsOf(get remote.Get, p *msg.PointPartition) iter.Seq2[remote.Object, error] {
	return func(yield func(remote.Object, error) bool) {
		if !hasRecords(p) {
			return
		}
		m, err := remote.ReadManifest(get, upload.ManifestOf(p.Remote))
		if err != nil {
			yield(remote.Object{}, err)
			return
		}
		next := p.LogStart
		for o, err := range m.Objects(get, next) {
			if err == nil && o.Start > next {
				break
			}
			if !yield(o, err) || err != nil || o.End >= p.End {
				return
			}
			next = o.End
		}
		yield(remote.Object{}, fmt.Errorf("%w: manifest %s has no object for offset %d", remote.ErrCorrupt, p.Remote.Manifest, next))
	}
}

// download reads the records of one partition, once.
type download struct {
	get remote.Get
	*msg.PointPartition
	taken time.Time
	// gaps are the offsets that remainingFrames has left out, and hidden those of the transactions that it has aborted.
	gaps, hidden []msg.OffsetRange
}

// allFrames iterates over the partition's frames. It ends after an error.
func (d *download) allFrames(yield func(wal.Frame, error) bool) {
	for o, err := range objectsOf(d.get, d.PointPartition) {
		if err != nil {
			yield(nil, err)
			return
		}
		for frame, err := range o.Frames(o.ReadAhead(d.get), d.LogStart, d.End) {
			if !yield(frame, err) || err != nil {
				return
			}
		}
	}
}

// withAborts adds a frame that aborts the partition's open transactions.
//
// A fork leaves these markers to its first leader. But a group coordinator may load its log before that, and would wait for them forever.
func (d *download) withAborts(frames iter.Seq2[wal.Frame, error]) iter.Seq2[wal.Frame, error] {
	return func(yield func(wal.Frame, error) bool) {
		term := uint64(1)
		for frame, err := range frames {
			if !yield(frame, err) || err != nil {
				return
			}
			term = frame.Term()
		}
		if len(d.Open) > 0 {
			yield(abortsOf(d.Open, d.End, term, d.taken), nil)
		}
	}
}

func abortsOf(open []msg.OpenTransaction, offset int64, term uint64, at time.Time) wal.Frame {
	frame := wal.NewFrame(0)
	for i, t := range open {
		b := record.BuildMarker(record.Marker{ProducerID: t.ProducerID, ProducerEpoch: t.Epoch, CoordinatorEpoch: t.CoordinatorEpoch}, at)
		b.Stamp(offset+int64(i), int32(term))
		frame = append(frame, b...)
	}
	frame.Seal(wal.KindRecords, term, offset, uint32(len(open)), at.UnixMilli())
	return frame
}

// planLog returns how to make the partition's log.
func (d *download) planLog(q *msg.FoundLogs) (wal.FoundPlan, error) {
	plan := wal.FoundPlan{Start: d.LogStart, End: d.End, Compacted: d.Compacted, SegmentBytes: q.SegmentBytes,
		Term: uint64(max(d.Origin.Epoch, 1)), FirstTerm: uint64(q.Epoch)}
	state, frames, tiered := &msg.ForkPoint{LogStart: d.LogStart, End: d.End}, d.allFrames, q.Tiered
	plan.State = func(last, term uint64) ([]byte, error) { return replica.ForkState(state, last, term) }
	if !hasRecords(d.PointPartition) {
		return plan, nil
	}
	if q.AllowGaps {
		_, err := remote.ListObjects(d.get, upload.ManifestOf(d.Remote), d.LogStart, d.End)
		if err != nil && !remote.IsLost(err) {
			return plan, err
		}
		frames, tiered = d.remainingFrames, tiered && err == nil // a log can't refer to a manifest that is lost
	}
	if tiered {
		state, plan.Term = &d.ForkPoint, uint64(max(d.Remote.EpochAt(d.End-1), 1))
		return plan, nil
	}
	plan.Frames, plan.End = d.withAborts(frames), d.End+int64(len(d.Open))
	if !q.Tiered { // or else little of it may remain
		plan.Bytes = d.Remote.Bytes
	}
	return plan, nil
}
