package consume

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// tail is the end of a partition.
type tail struct {
	records []*client.Message // in the order of the log
	next    int64             // where to continue reading without a gap or a duplicate
	end     int64             // only markers, aborted records and gaps lie between the last record and this offset
}

// tails has the tail of each partition.
type tails map[int32]*tail

// readTails returns the last n records of each chosen partition. Offsets don't say where these begin, as transaction markers, aborted
// records and compaction leave gaps. So it reads a growing window before the end, until that holds n records or the whole log.
// The result is incomplete if ctx has ended.
func (q *consuming) readTails(ctx context.Context, cl client.Client, topic string, n int64) (tails, error) {
	starts, err := clientinternal.Offsets(ctx, cl, topic, q.partitions, client.Earliest())
	if err != nil {
		return nil, err
	}
	ends, err := clientinternal.Offsets(ctx, cl, topic, q.partitions, client.Latest())
	if err != nil {
		return nil, err
	}
	pending := cli.SortedKeys(ends)
	all := tails{}
	const slack, growth = 16, 8 // a few markers should not cost another round
	for window := min(n, 1<<56) + slack; len(pending) > 0 && ctx.Err() == nil; window *= growth {
		from := map[int32]int64{} // without those that are read whole, whose start retention may move meanwhile
		for _, p := range pending {
			all[p] = &tail{next: max(ends[p]-window, starts[p])}
			if all[p].next > starts[p] {
				from[p] = all[p].next
			}
		}
		opts := append(q.consumerOptions(client.AtOffsets(from), pending, true),
			clientinternal.OnEndOffset(func(p int32, end int64) { all[p].end = end }))
		for m, err := range cl.Consumer(topic, opts...).Messages(ctx) {
			if errors.Is(err, context.Canceled) {
				break
			} else if err != nil {
				return nil, err
			}
			t := all[m.Partition]
			if int64(len(t.records)) == n {
				t.records[0], t.records = nil, t.records[1:]
			}
			t.records, t.next = append(t.records, &m), m.Offset+1
		}
		pending = slices.DeleteFunc(pending, func(p int32) bool { return int64(len(all[p].records)) == n || from[p] == 0 })
	}
	return all, nil
}

// newest returns the n newest records, oldest first. Timestamps order the records of different partitions. Those of one partition
// keep their order, whatever their timestamps are.
func (all tails) newest(n int64) []*client.Message {
	type timed struct {
		at     time.Time
		record *client.Message
	}
	var merged []timed
	for _, p := range cli.SortedKeys(all) {
		var latest time.Time
		for _, m := range all[p].records {
			if m.Time.After(latest) {
				latest = m.Time
			}
			merged = append(merged, timed{latest, m})
		}
	}
	slices.SortStableFunc(merged, func(a, b timed) int { return a.at.Compare(b.at) })
	var records []*client.Message
	for _, one := range merged[max(int64(len(merged))-n, 0):] {
		records = append(records, one.record)
	}
	return records
}

// continuation returns the position after the tails.
func (all tails) continuation() client.Start {
	next := map[int32]int64{}
	for p, t := range all {
		next[p] = t.next
	}
	return client.AtOffsets(next)
}
