package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// longJoin is how long a member waits for partitions before it says so. It exceeds the default delay of a first rebalance.
const longJoin = 5 * time.Second

// longRead is how long a member that has printed its last record waits for a reader that has taken nothing, before it says so.
const longRead = 5 * time.Second

// runInGroup prints records as a member of a group. Records that have left the output are committed every second, and at the end.
func (q *consuming) runInGroup(ctx context.Context, cl client.Client, r *reading, from consumeStart, notes io.Writer) error {
	if _, err := cli.FindTopic(ctx, cl, r.topic); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(r.out.failed, stop)()
	b := &backlog{client: cl, group: q.group, topic: r.topic, partitions: q.partitions, fromEnd: from.End,
		owned: map[int32]bool{}}
	if q.untilEnd {
		if err := q.findBacklog(ctx, cl, b); err != nil || ctx.Err() != nil || b.empty() {
			return cmp.Or(r.failure(err), b.loss)
		}
	}
	assigned := make(chan struct{}, 1)
	r.out.notes = notes
	if !cli.IsTerminal(notes) {
		notes = io.Discard
	}
	waiting := noteWaiting(notes, q.group, longJoin)
	defer waiting.Stop()
	disown := func(_ context.Context, partitions []client.TopicPartition) { b.setOwned(partitions, false) }
	opts := []client.GroupOption{client.StartAt(from.Start()), client.OnRevoked(disown), client.OnLost(disown),
		clientinternal.CommitAfter(r.out),
		client.OnAssigned(func(_ context.Context, partitions []client.TopicPartition) {
			waiting.Stop()
			b.setOwned(partitions, true)
			select {
			case assigned <- struct{}{}:
			default:
			}
		})}
	if q.readCommitted {
		opts = append(opts, client.GroupReadCommitted())
	}
	g := cl.Group(q.group, []string{r.topic}, opts...)
	var watching sync.WaitGroup
	var awaitErr error
	if q.untilEnd {
		watching.Go(func() { awaitErr = b.await(ctx, g, assigned, q.Timeout); stop() })
	}
	err := q.printAsMember(ctx, g, r, b)
	stop()
	watching.Wait()
	return cmp.Or(err, awaitErr, b.loss)
}

// noteWaiting says that the member has no partitions yet, unless the timer is stopped before.
func noteWaiting(notes io.Writer, group string, after time.Duration) *time.Timer {
	return time.AfterFunc(after, func() {
		fmt.Fprintf(notes, "waiting for group %s to assign partitions: other members may hold them all, and one that was killed keeps "+
			"them until its session times out; `troupe group describe` shows the members\n", cli.Printable(group, ""))
	})
}

func (q *consuming) printAsMember(ctx context.Context, g client.Group, r *reading, b *backlog) error {
	for m, err := range g.Messages(ctx) {
		if err != nil {
			return r.failure(err)
		}
		enough, err := r.print(m)
		if err == nil && ctx.Err() != nil { // a member that stops would not wait long for a slow reader
			err = r.out.Flush()
		}
		if err != nil {
			return err
		}
		end, complete := b.endsWith(&m)
		if complete = complete && q.untilEnd; !complete && !enough {
			continue
		}
		handled := []client.Message{m}
		if complete {
			handled = append(handled, b.before(m.Partition, end))
		}
		// The message at which a loop is left is committed only by Commit, and only Commit reports a failure.
		err = q.commitPrinted(ctx, g, r.out, handled)
		if err != nil || enough || b.finish(m.Partition) {
			return err
		}
	}
	return r.out.Flush()
}

// commitPrinted commits records once the reader has taken them. After ctx has ended, it still waits for --timeout.
func (q *consuming) commitPrinted(ctx context.Context, g client.Group, out *prompt, handled []client.Message) error {
	if err := out.Flush(); err != nil {
		return err
	}
	defer out.noteIdleReader(longRead).Stop()
	_ = out.Await(ctx) // it is repeated below
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), q.Timeout)
	defer cancel()
	if out.Await(ctx) != nil {
		return errors.New("interrupted before the last records were read from the output, so they are not committed")
	}
	if err := context.Cause(out.failed); err != nil {
		return err
	}
	return g.Commit(ctx, handled...)
}
