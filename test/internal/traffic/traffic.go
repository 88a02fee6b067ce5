package traffic

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
)

// Topic is the topic that all records are sent to.
const Topic = "loss"

// place is the position of a record.
type place struct {
	partition int32
	offset    int64
}

// Traffic holds what was acknowledged to the producers, over all rounds.
type Traffic struct {
	// Pace is Dense, unless it is set before Run.
	Pace      Pace
	bootstrap []string

	mu    sync.Mutex
	acked map[place]string
	// behind is the offset after the last acknowledged record, by partition. The next record can't have a lower one.
	behind map[int32]int64
	count  int
	waits  map[int32]*waiting // by partition
	gap    time.Duration      // the longest time that a partition kept records waiting
	// refused are the errors that the producers received while they worked.
	refused []error
	// read is what Follow has read at each place. changed are the places whose content was different later.
	read    map[place]string
	changed []string
}

// New returns a Traffic for the broker or cluster at these addresses.
func New(bootstrap ...string) *Traffic {
	return &Traffic{bootstrap: bootstrap, acked: map[place]string{}, behind: map[int32]int64{}, waits: map[int32]*waiting{},
		read: map[place]string{}, Pace: Dense}
}

// Continued returns a Traffic with the acknowledgements of t, to be verified through other addresses.
func Continued(t *Traffic, bootstrap ...string) *Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &Traffic{bootstrap: bootstrap, acked: t.acked, behind: t.behind, count: t.count, waits: map[int32]*waiting{}, read: t.read,
		changed: t.changed, Pace: t.Pace}
}

func (t *Traffic) client(opts ...kgo.Opt) (*kgo.Client, error) {
	return franz.NewClient(append(opts, kgo.SeedBrokers(t.bootstrap...), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RetryBackoffFn(backoff),
		kgo.ProduceRequestTimeout(patience), kgo.RequestTimeoutOverhead(patience), kgo.FetchMaxWait(time.Second))...)
}

// patience is the timeout of produce requests, and the time that a client waits for any answer beyond the request's
// timeout. A paused node keeps requests waiting that long; by default the client would wait for twenty seconds.
const patience = time.Second

// backoff is short, so that tests measure how long the broker fails, and not how long the client waits.
func backoff(int) time.Duration { return 20 * time.Millisecond }

// Create creates the topic.
func (t *Traffic) Create(ctx context.Context, partitions int32, replicas int16) error {
	cl, err := franz.NewClient(kgo.SeedBrokers(t.bootstrap...))
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = franz.CreateTopic(ctx, cl, partitions, replicas, nil, Topic)
	return err
}

// Count returns how many records were acknowledged so far.
func (t *Traffic) Count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.count
}

// Acknowledged records that a record was acknowledged with its partition and offset.
func (t *Traffic) Acknowledged(r *kgo.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.acked[place{r.Partition, r.Offset}] = string(r.Value)
	t.behind[r.Partition] = max(t.behind[r.Partition], r.Offset+1)
	t.count++
}

// Ends returns the offset after the last acknowledged record of each partition.
func (t *Traffic) Ends() map[int32]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.behind)
}

// Follow reads the topic until ctx ends, and records the content of each place.
func (t *Traffic) Follow(ctx context.Context) error {
	cl, err := t.client(kgo.ConsumeTopics(Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { t.saw(place{r.Partition, r.Offset}, string(r.Value)) })
	}
	return nil
}

func (t *Traffic) saw(at place, value string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if before, known := t.read[at]; known && before != value {
		t.changed = append(t.changed, fmt.Sprintf("partition %d offset %d: was read as %q, and later as %q", at.partition, at.offset,
			before, value))
	}
	t.read[at] = value
}

// Verify reads all partitions and returns a description of each broken promise.
func (t *Traffic) Verify(ctx context.Context) ([]string, error) {
	log, err := t.readAll(ctx)
	if err != nil {
		return nil, err
	}
	for at, value := range log {
		t.saw(at, value)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	broken := t.changed
	for at, want := range t.acked {
		if got, ok := log[at]; !ok || got != want {
			broken = append(broken, fmt.Sprintf("partition %d offset %d: acknowledged %q, found %q", at.partition, at.offset, want, got))
		}
	}
	for at, saw := range t.read {
		if _, ok := log[at]; !ok {
			broken = append(broken, fmt.Sprintf("partition %d offset %d: %q was read and is gone", at.partition, at.offset, saw))
		}
	}
	return append(broken, twiceOrOutOfOrder(log)...), nil
}

// twiceOrOutOfOrder finds records of one producer that appear twice, or before an older one of the same partition.
func twiceOrOutOfOrder(log map[place]string) (broken []string) {
	seen := map[string]place{}
	ends := map[int32]int64{}
	for at := range log {
		ends[at.partition] = max(ends[at.partition], at.offset+1)
	}
	for p, end := range ends {
		last := map[string]string{}
		for offset := range end {
			at := place{p, offset}
			value, ok := log[at]
			if !ok {
				broken = append(broken, fmt.Sprintf("partition %d has a hole at offset %d", p, offset))
				continue
			}
			if before, twice := seen[value]; twice {
				broken = append(broken, fmt.Sprintf("%q is at %v and at %v", value, before, at))
			}
			seen[value] = at
			producer := value[:7] // of the form rNNN-pN
			if value <= last[producer] {
				broken = append(broken, fmt.Sprintf("partition %d offset %d: %q follows %q", p, offset, value, last[producer]))
			}
			last[producer] = value
		}
	}
	return broken
}

// readAll reads each partition up to the end that it has now. Records that a stopped producer still had in flight may
// be appended later.
func (t *Traffic) readAll(ctx context.Context) (map[place]string, error) {
	cl, err := t.client(kgo.ConsumeTopics(Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	left, err := ends(ctx, cl)
	if err != nil {
		return nil, err
	}
	log := map[place]string{}
	for len(left) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("read %d records, and not up to these ends of partitions: %v: %w", len(log), left, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			log[place{r.Partition, r.Offset}] = string(r.Value)
			if end, waits := left[r.Partition]; waits && r.Offset+1 >= end {
				delete(left, r.Partition)
			}
		})
	}
	return log, nil
}

// ends returns the end offsets of the partitions that are not empty. It retries until ctx ends, because partitions may
// be electing their leaders.
func ends(ctx context.Context, cl *kgo.Client) (map[int32]int64, error) {
	for {
		all, err := kadm.NewClient(cl).ListEndOffsets(ctx, Topic)
		if err == nil {
			err = all.Error()
		}
		if err != nil && ctx.Err() == nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		held := map[int32]int64{}
		all.Each(func(o kadm.ListedOffset) {
			if o.Offset > 0 {
				held[o.Partition] = o.Offset
			}
		})
		return held, err
	}
}
