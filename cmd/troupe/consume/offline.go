package consume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/client"
)

// readAvailable is read that continues without the partitions that are offline. It first tries all, so that it waits for a failover.
func (q *consuming) readAvailable(ctx context.Context, cl client.Client, r *reading, from consumeStart, notes io.Writer) error {
	began := time.Now()
	err := q.read(ctx, cl, r, from, notes)
	if err == nil || ctx.Err() != nil || r.printed.Load() > 0 || !isUnavailable(err) || q.group != "" && !q.untilEnd {
		return err
	}
	online, offline := *q, *q
	online.partitions, offline.partitions = q.splitByLeader(ctx, cl, r.topic)
	if online.partitions == nil || offline.partitions == nil {
		return err
	}
	missing := fmt.Sprintf("these partitions of %s have no leader: %v; `troupe partition describe %[1]s` says why", r.topic,
		offline.partitions)
	if q.untilEnd {
		if err := online.read(ctx, cl, r, from, notes); err != nil || r.hasEnough() {
			return err
		}
		return fmt.Errorf("the output is incomplete, as %s", missing)
	}
	fmt.Fprintf(notes, "warning: %s; they are read when they return\n", missing)
	lateFrom := from
	if from.End || q.last > 0 { // they may get records before their return is noticed
		lateFrom, offline.last = consumeStart{Position: position.Position{Time: &began}}, 0
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var readers errgroup.Group
	readers.Go(func() error { return stopAfter(ctx, stop, online.runAlone(ctx, cl, r, from)) })
	readers.Go(func() error { return stopAfter(ctx, stop, offline.runOnReturn(ctx, cl, r, lateFrom)) })
	return readers.Wait()
}

func isUnavailable(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Retriable || errors.Is(err, client.ErrTimedOut)
}

// stopAfter ends the other reader when one has ended with err. It returns err, unless this reader was ended itself.
func stopAfter(ctx context.Context, stop context.CancelFunc, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	stop()
	return err
}

// splitByLeader returns the chosen partitions that have a leader, and the others. Both are nil if the topic can't be described.
func (q *consuming) splitByLeader(ctx context.Context, cl client.Client, topic string) (online, offline []int32) {
	t, _ := cl.Admin().Topic(ctx, topic)
	for _, p := range t.Partitions {
		switch {
		case q.partitions != nil && !slices.Contains(q.partitions, p.Partition):
		case p.Leader < 0:
			offline = append(offline, p.Partition)
		default:
			online = append(online, p.Partition)
		}
	}
	return online, offline
}

// runOnReturn is runAlone once the chosen partitions have leaders.
func (q *consuming) runOnReturn(ctx context.Context, cl client.Client, r *reading, from consumeStart) error {
	for {
		if !clock.Sleep(ctx, clock.System(), time.Second) {
			return nil
		}
		if online, _ := q.splitByLeader(ctx, cl, r.topic); len(online) == len(q.partitions) {
			return q.runAlone(ctx, cl, r, from)
		}
	}
}
