package consume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// backlog tracks the partitions in which a group has not committed the end.
type backlog struct {
	client       client.Client
	group, topic string
	partitions   []int32 // nil: all
	fromEnd      bool    // a topic without committed offsets has nothing to read
	// loss is set if records were deleted before the group had committed them. The member reports that, too, if it gets the partition.
	loss error

	mu      sync.Mutex
	pending map[int32]logEnd
	owned   map[int32]bool // the partitions that are assigned to this member
}

// logEnd is where a partition ends. Transaction markers, aborted records and gaps lie between last and end. A member gets no message
// for them, so it has to commit end explicitly.
type logEnd struct {
	last int64 // the offset of the last record; -1 if there is none
	end  int64
}

// findBacklog fills b.
func (q *consuming) findBacklog(ctx context.Context, cl client.Client, b *backlog) error {
	tails, err := q.readTails(ctx, cl, b.topic, 1)
	if err != nil || ctx.Err() != nil {
		return err
	}
	pending := map[int32]logEnd{}
	for p, t := range tails {
		last := int64(-1)
		if len(t.records) > 0 {
			last = t.records[0].Offset
		}
		pending[p] = logEnd{last: last, end: max(t.end, last+1)}
	}
	at, err := b.positions(ctx)
	if err != nil {
		return err
	}
	for _, p := range cli.SortedKeys(at.overtaken) {
		b.loss = errors.Join(b.loss, fmt.Errorf("offsets %d to %d of %s:%d were deleted before group %s had read them", at.next[p],
			at.overtaken[p]-1, b.topic, p, b.group))
	}
	maps.DeleteFunc(pending, func(p int32, e logEnd) bool { return at.next[p] >= e.end || b.fromEnd && !at.committed })
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.owned) == 0 && at.members > 0 { // markers alone are no reason to make other members rebalance
		maps.DeleteFunc(pending, func(p int32, e logEnd) bool { return at.next[p] > e.last })
	}
	b.pending = pending
	return nil
}

// groupPositions says where a group continues in each partition of a topic.
type groupPositions struct {
	next, ends map[int32]int64
	// overtaken has the start of each log that begins after its committed offset.
	overtaken map[int32]int64
	// committed is set if any partition has an offset.
	committed bool
	members   int
}

func (b *backlog) positions(ctx context.Context) (groupPositions, error) {
	g, err := b.client.Admin().Group(ctx, b.group)
	if err != nil && !errors.Is(err, client.ErrUnknownGroup) {
		return groupPositions{}, err
	}
	at := groupPositions{members: len(g.Members), overtaken: map[int32]int64{}}
	if at.next, err = clientinternal.Offsets(ctx, b.client, b.topic, b.partitions, client.Earliest()); err != nil {
		return at, err
	}
	if at.ends, err = clientinternal.Offsets(ctx, b.client, b.topic, b.partitions, client.Latest()); err != nil {
		return at, err
	}
	for p, start := range at.next {
		next, committed := g.Committed[client.TopicPartition{Topic: b.topic, Partition: p}]
		at.committed = at.committed || committed
		if !committed || next > at.ends[p] { // then the log was truncated, and members start again at its beginning
			continue
		}
		at.next[p] = next
		if next < start {
			at.overtaken[p] = start
		}
	}
	return at, nil
}

// refresh drops the partitions whose last record was committed by any member. If they are assigned to g, it first commits their end.
func (b *backlog) refresh(ctx context.Context, g client.Group) error {
	// Ownership is read before the offsets, so that no previous owner commits after them.
	b.mu.Lock()
	pending, owned := maps.Clone(b.pending), maps.Clone(b.owned)
	b.mu.Unlock()
	at, err := b.positions(ctx)
	if err != nil {
		return err
	}
	for p, e := range pending {
		switch {
		case at.next[p] <= e.last, owned[p] && at.overtaken[p] > 0: // a commit would hide the loss from the member
			continue
		case at.next[p] >= e.end:
		case owned[p]:
			if err := g.Commit(ctx, b.before(p, e.end)); err != nil {
				return &commitError{err}
			}
		case at.members <= 1: // it will be assigned to this member
			continue
		}
		b.finish(p)
	}
	return nil
}

// commitError is a failure to commit the end of a partition.
type commitError struct{ error }

func (e *commitError) Unwrap() error { return e.error }

// await returns when the backlog is empty, or ctx ends. Other members may hold some of its partitions. It retries failures, and the
// member reports lasting ones, except those of commits: await returns these once they have lasted for timeout.
func (b *backlog) await(ctx context.Context, g client.Group, assigned <-chan struct{}, timeout time.Duration) error {
	var failingSince time.Time
	for !b.empty() {
		select {
		case <-ctx.Done():
			return nil
		case <-assigned:
		case <-time.After(time.Second):
		}
		var failed *commitError
		switch {
		case !errors.As(b.refresh(ctx, g), &failed) || ctx.Err() != nil:
			failingSince = time.Time{}
		case failingSince.IsZero():
			failingSince = time.Now()
		case time.Since(failingSince) >= timeout:
			return failed
		}
	}
	return nil
}

// before returns the message for which Group.Commit commits the offset end.
func (b *backlog) before(partition int32, end int64) client.Message {
	return client.Message{Topic: b.topic, Partition: partition, Offset: end - 1}
}

func (b *backlog) setOwned(partitions []client.TopicPartition, owned bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, tp := range partitions {
		if delete(b.owned, tp.Partition); owned {
			b.owned[tp.Partition] = true
		}
	}
}

// endsWith reports whether a record completes the backlog of its partition, and where that ends.
func (b *backlog) endsWith(m *client.Message) (end int64, complete bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e, pending := b.pending[m.Partition]
	return e.end, pending && m.Offset >= e.last
}

// finish drops a partition, and reports whether none is left.
func (b *backlog) finish(partition int32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.pending, partition)
	return len(b.pending) == 0
}

func (b *backlog) empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.pending) == 0
}
