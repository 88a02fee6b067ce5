package overview

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Position is a place in the logs of partitions, for the reset of a group's offsets or a fork. The first field that is set counts. If
// none is, it is the start of the log.
type Position struct {
	End    bool
	Offset *int64
	Time   *time.Time
}

// Range is the log of a partition, from Start to End, and the offset of a Position in it.
type Range struct{ Start, At, End int64 }

// Nearest returns the offset in the log that is nearest to the given one.
func (r Range) Nearest(offset int64) int64 { return min(max(offset, r.Start), r.End) }

// Ranges has the ranges of all partitions of some topics.
type Ranges struct {
	position            Position
	starts, ends, timed kadm.ListedOffsets
	err                 error // why some offsets are missing
}

// FindRanges requests the offsets that it takes to resolve a position in these topics. With an error, it has those of the leaders that
// responded.
func FindRanges(ctx context.Context, admin *kadm.Client, at Position, topics ...string) (r Ranges, err error) {
	r.position = at
	byTime := at.Time != nil && at.Time.UnixMilli() >= 0 // below 0 Kafka's protocol has no times, and all records count
	var errStarts, errTimed error
	var requests sync.WaitGroup
	requests.Go(func() { r.starts, errStarts = admin.ListStartOffsets(ctx, topics...) })
	if byTime {
		requests.Go(func() { r.timed, errTimed = admin.ListOffsetsAfterMilli(ctx, at.Time.UnixMilli(), topics...) })
	}
	r.ends, err = admin.ListEndOffsets(ctx, topics...)
	requests.Wait()
	if !byTime {
		r.timed = r.starts
	}
	r.err = cmp.Or(errStarts, err, errTimed)
	return r, r.err
}

// Of returns the range of a partition, or false if it does not exist. An offset outside of the log is replaced by the nearest one in it,
// and a time after the last record by the end.
func (rs *Ranges) Of(topic string, partition int32) (r Range, exists bool, err error) {
	start, hasStart := rs.starts.Lookup(topic, partition)
	end, exists := rs.ends.Lookup(topic, partition)
	timed, hasTimed := rs.timed.Lookup(topic, partition)
	if rs.err != nil && (!hasStart || !exists || !hasTimed) {
		return r, true, rs.err
	}
	r = Range{Start: start.Offset, End: max(start.Offset, end.Offset)} // the start may be the newer one
	switch p := rs.position; {
	case p.End || p.Offset == nil && timed.Offset < 0:
		r.At = r.End
	case p.Offset != nil:
		r.At = r.Nearest(*p.Offset)
	default:
		r.At = r.Nearest(timed.Offset)
	}
	return r, exists, cmp.Or(start.Err, end.Err, timed.Err)
}
