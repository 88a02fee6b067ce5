package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (a *kafkaAdmin) Offsets(ctx context.Context, topic string, at Start) (map[int32]int64, error) {
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	operation := fmt.Sprintf("looking up %s in %s", at, topic)
	starts, err := listOffsets(ctx, topic, a.cl.ListStartOffsets)
	if err != nil {
		return nil, wrapError(operation, err)
	}
	ends, err := listOffsets(ctx, topic, a.cl.ListEndOffsets)
	if err != nil {
		return nil, wrapError(operation, err)
	}
	timed := starts
	if at.kind == atTime && at.millis() >= 0 {
		timed, err = listOffsets(ctx, topic, func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return a.cl.ListOffsetsAfterMilli(ctx, at.millis(), topics...)
		})
		if err != nil {
			return nil, wrapError(operation, err)
		}
	}
	offsets := map[int32]int64{}
	for p, start := range starts {
		offsets[p] = at.offsetWithin(start, ends[p], timed[p])
	}
	return offsets, nil
}

// endOffsets returns the end of each partition or, for committed messages, the last stable offset: what follows it belongs to
// transactions that may stay open for long.
func (a *kafkaAdmin) endOffsets(ctx context.Context, topic string, committed bool) (map[int32]int64, error) {
	if !committed {
		return a.Offsets(ctx, topic, Latest())
	}
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	ends, err := listOffsets(ctx, topic, a.cl.ListCommittedOffsets)
	return ends, wrapError("looking up the last stable offsets of "+topic, err)
}

// failoverErrors are what ListOffsets returns while a partition changes its leader.
var failoverErrors = []error{kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.OffsetNotAvailable, kerr.FencedLeaderEpoch,
	kerr.UnknownLeaderEpoch}

// isFailover includes a node that can't be dialed, as metadata names a dead one for a while.
func isFailover(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return true
	}
	return slices.ContainsFunc(failoverErrors, func(e error) bool { return errors.Is(err, e) })
}

// failoverBackoff is the pause between two lookups of offsets during a failover.
const failoverBackoff = 100 * time.Millisecond

// listOffsets returns the offset that list finds in each partition of a topic. It waits for failovers until ctx ends, as
// franz-go gives up on them early. At the deadline it returns the failover's error, which names the cause.
func listOffsets(ctx context.Context, topic string, list func(context.Context, ...string) (kadm.ListedOffsets, error)) (map[int32]int64,
	error) {
	var failover error
	for {
		listed, err := list(ctx, topic)
		if err == nil {
			err = listed.Error()
		}
		switch {
		case err == nil:
			offsets := map[int32]int64{}
			for p, o := range listed[topic] {
				offsets[p] = o.Offset
			}
			return offsets, nil
		case failover != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return nil, failover
		case ctx.Err() != nil || !isFailover(err):
			return nil, err
		}
		failover = err
		select {
		case <-time.After(failoverBackoff):
		case <-ctx.Done():
		}
	}
}
