package client

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (a *kafkaAdmin) Offsets(ctx context.Context, topic string, at Start) (map[int32]int64, error) {
	return a.offsets(ctx, topic, nil, at)
}

// offsets is Offsets for some partitions, or for all if none are given.
func (a *kafkaAdmin) offsets(ctx context.Context, topic string, partitions []int32, at Start) (map[int32]int64, error) {
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	lookup := offsetLookup{what: at.String(), topic: topic, partitions: partitions}
	starts, err := a.listOffsets(ctx, lookup, a.cl.ListStartOffsets)
	if err != nil {
		return nil, err
	}
	ends, err := a.listOffsets(ctx, lookup, a.cl.ListEndOffsets)
	if err != nil {
		return nil, err
	}
	timed := starts
	if at.kind == atTime && at.millis() >= 0 {
		timed, err = a.listOffsets(ctx, lookup, func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return a.cl.ListOffsetsAfterMilli(ctx, at.millis(), topics...)
		})
		if err != nil {
			return nil, err
		}
	}
	offsets := map[int32]int64{}
	for p, start := range starts {
		offsets[p] = at.in(p).offsetWithin(start, ends[p], timed[p])
	}
	return offsets, nil
}

// endOffsets returns the end of each partition or, for committed messages, the last stable offset: what follows it belongs to
// transactions that may stay open for long.
func (a *kafkaAdmin) endOffsets(ctx context.Context, topic string, partitions []int32, committed bool) (map[int32]int64, error) {
	if !committed {
		return a.offsets(ctx, topic, partitions, Latest())
	}
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	return a.listOffsets(ctx, offsetLookup{what: "the last stable offset", topic: topic, partitions: partitions}, a.cl.ListCommittedOffsets)
}

// listOffsets returns the offset that list finds in each partition of a lookup.
func (a *kafkaAdmin) listOffsets(ctx context.Context, l offsetLookup, list func(context.Context, ...string) (kadm.ListedOffsets, error),
) (map[int32]int64, error) {
	offsets, err := awaitFailover(ctx, a, func() (map[int32]int64, error) { return l.result(list(ctx, l.topic)) })
	return offsets, wrapError(fmt.Sprintf("looking up %s in %s", l.what, l.topic), err)
}

// offsetLookup is a search for an offset in some partitions of a topic, or in all if it has none.
type offsetLookup struct {
	what, topic string
	partitions  []int32
}

// result returns the lookup's offsets from a listing of the whole topic. Failures of other partitions don't count.
func (l offsetLookup) result(listed kadm.ListedOffsets, failed error) (map[int32]int64, error) {
	all, wanted := listed[l.topic], l.partitions
	if err := all[-1].Err; err != nil { // kadm's place for an error of the topic
		return nil, err
	}
	if len(wanted) == 0 {
		if failed != nil {
			return nil, failed
		}
		wanted = slices.Sorted(maps.Keys(all))
	}
	offsets := map[int32]int64{}
	for _, p := range wanted {
		o, found := all[p]
		switch {
		case !found && failed != nil:
			return nil, failed
		case !found: // the metadata of a new partition has not reached every node
			o.Err = kerr.LeaderNotAvailable
		}
		if o.Err != nil {
			return nil, wrapError(fmt.Sprintf("looking up %s in partition %d of %s", l.what, p, l.topic), o.Err)
		}
		offsets[p] = o.Offset
	}
	return offsets, nil
}
