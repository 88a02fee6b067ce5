package deletion

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// nextCheck is the default of log.retention.check.interval.ms. Records that expire before the next check are deleted by it, too.
const nextCheck = 5 * time.Minute

var errNoSize = errors.New("no node reports its size, for which you need Describe on the cluster")

// logs is what the nodes report about the partitions with limits.
type logs struct {
	starts, ends, kept, local, uncompacted map[kafkaclient.Partition]kafkaclient.Offset
	sizes                                  map[kafkaclient.Partition]kafkaclient.Size
}

// count adds the records that are beyond the limits to the loss.
func (e *estimate) count(ctx context.Context, m *kafkaclient.Metadata, now time.Time) {
	partitions := slices.SortedFunc(maps.Keys(e.limits), kafkaclient.Partition.Compare)
	found := e.readLogs(ctx, m, partitions, now)
	for _, p := range partitions {
		if found.starts[p].Err == nil && found.starts[p] == found.ends[p] {
			continue
		}
		records, cause, err := found.beyond(p, e.limits[p])
		if records > 0 {
			e.loss.add(p.Topic, cause, records)
		}
		if err = cmp.Or(err, e.doubts[p]); err != nil {
			e.loss.addUnknown(p.String(), err)
		}
	}
}

// readLogs asks no further about empty partitions, since a search would wake their idle replicas.
func (e *estimate) readLogs(ctx context.Context, m *kafkaclient.Metadata, partitions []kafkaclient.Partition, now time.Time) (l logs) {
	var requests sync.WaitGroup
	requests.Go(func() { l.starts = e.cluster.OffsetsAt(ctx, m, partitions, kafkaclient.LogStart) })
	requests.Go(func() { l.ends = e.cluster.OffsetsAt(ctx, m, partitions, kafkaclient.LogEnd) })
	requests.Wait()
	var sized, untiered []kafkaclient.Partition
	oldestKept, oldestUncompacted := map[kafkaclient.Partition]int64{}, map[kafkaclient.Partition]int64{}
	since := func(age time.Duration) int64 { return max(0, now.Add(nextCheck).UnixMilli()-age.Milliseconds()) }
	for p, limit := range e.limits {
		if l.starts[p].Err != nil || l.ends[p].At <= l.starts[p].At {
			continue
		}
		if limit.age >= 0 {
			oldestKept[p] = since(limit.age)
		}
		if limit.compactAge > 0 {
			oldestUncompacted[p] = since(limit.compactAge)
		}
		if limit.bytes >= 0 {
			sized = append(sized, p)
		}
		if limit.untiered {
			untiered = append(untiered, p)
		}
	}
	requests.Go(func() { l.kept = e.cluster.Offsets(ctx, m, oldestKept) })
	requests.Go(func() { l.uncompacted = e.cluster.Offsets(ctx, m, oldestUncompacted) })
	requests.Go(func() { l.local = e.cluster.OffsetsAt(ctx, m, untiered, kafkaclient.LocalStart) })
	requests.Go(func() { l.sizes = e.cluster.Sizes(ctx, m, sized) })
	requests.Wait()
	return l
}

// beyond returns the most records that any one limit takes from a partition. With an error, there may be more.
func (l logs) beyond(p kafkaclient.Partition, limit limits) (records int64, cause Cause, err error) {
	if err := cmp.Or(l.starts[p].Err, l.ends[p].Err, l.kept[p].Err, l.local[p].Err, l.uncompacted[p].Err); err != nil {
		return 0, "", err
	}
	start, end := l.starts[p].At, l.ends[p].At
	consider := func(n int64, c Cause) {
		if n > records {
			records, cause = n, c
		}
	}
	if limit.age >= 0 {
		consider(firstKept(l.kept[p].At, end)-start, ByAge)
	}
	if limit.untiered {
		consider(l.local[p].At-start, ByUntiering)
	}
	if limit.compactAge == 0 {
		consider(end-start, ByCompaction)
	} else if limit.compactAge > 0 {
		consider(firstKept(l.uncompacted[p].At, end)-start, ByCompaction)
	}
	if limit.bytes < 0 {
		return records, cause, nil
	}
	size, known := l.sizes[p]
	if !known {
		return records, cause, errNoSize
	}
	if size.Tier != nil {
		size.Bytes = max(size.Bytes, size.Tier.RemoteBytes+size.Tier.BacklogBytes)
	}
	if size.Bytes > limit.bytes {
		consider(int64(math.Ceil(float64(end-start)*(float64(size.Bytes-limit.bytes)/float64(size.Bytes)))), BySize)
	}
	return records, cause, nil
}

// firstKept returns the offset before which all records are older than a time, given the result of a lookup by that time.
func firstKept(found, end int64) int64 {
	if found < 0 {
		return end
	}
	return min(found, end)
}
