//go:build e2e

package transactions

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
)

const (
	group = "chains"
	// source names the transaction that writes the first tokens.
	source = "source"
)

// seed writes the first tokens in one transaction. That may take minutes on a busy machine.
func (c clients) seed(ctx context.Context, count int) error {
	opts := append(c.options(source, 10*time.Minute), kgo.RequestRetries(math.MaxInt32), kgo.RetryTimeout(maxEnd))
	producer, err := franz.NewClient(opts...)
	if err != nil {
		return err
	}
	defer producer.Close()
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	name := c.begin(source)
	for i := range count {
		value := entry{transaction: name, index: i, size: count, from: place{topic: "-"}}.String()
		r := &kgo.Record{Topic: tokens, Partition: int32(i % tokenPartitions), Value: []byte(value)}
		if err := c.acknowledged(producer.ProduceSync(ctx, r)); err != nil {
			return err
		}
	}
	if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	c.end(name, committed)
	return nil
}

// chain is a member of the group until working ends. Some of its transactions exceed their time-out if that is short, and some members
// are replaced by a successor with the same transactional id while they have a transaction open.
func (c clients) chain(working context.Context, id string, timeout time.Duration) {
	for working.Err() == nil {
		session, err := franz.NewGroupTransactSession(append(c.options(id, timeout),
			kgo.ConsumerGroup(group), kgo.ConsumeTopics(tokens), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond),
			kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond), kgo.RebalanceTimeout(10*time.Second))...)
		if err != nil {
			c.violated("%s: %v", id, err)
			return
		}
		if _, _, err := session.Client().ProducerID(working); err != nil { // aborts what the previous session left open
			session.Close()
			continue
		}
		for working.Err() == nil && c.chainOnce(working, session, id, timeout) {
			time.Sleep(5 * time.Millisecond) // leaves the nodes some of the machine
		}
		session.Close()
	}
}

// chainOnce writes some tokens again. It reports whether the session can be used for another transaction.
func (c clients) chainOnce(working context.Context, session *kgo.GroupTransactSession, id string, timeout time.Duration) (usable bool) {
	polling, stop := context.WithTimeout(working, time.Second)
	consumed := session.PollRecords(polling, 1+rand.IntN(10)).Records()
	stop()
	if len(consumed) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), maxEnd)
	defer cancel()
	if session.Begin() != nil {
		return false
	}
	name := c.begin(id)
	var out []*kgo.Record
	for i, r := range consumed {
		value := entry{transaction: name, index: i, size: len(consumed), from: placeOf(r)}.String()
		out = append(out, &kgo.Record{Topic: tokens, Partition: rand.Int32N(tokenPartitions), Value: []byte(value)})
	}
	how := kgo.TryCommit
	if c.acknowledged(session.ProduceSync(ctx, out...)) != nil {
		how = kgo.TryAbort
	}
	switch n := rand.IntN(100); {
	case n < 5:
		how = kgo.TryAbort
	case n < 7:
		c.end(name, aborted) // the next session with this id takes over
		return false
	case n < 12 && timeout < 5*time.Second:
		time.Sleep(rand.N(2 * timeout))
	}
	done, err := session.End(ctx, how)
	switch {
	case how == kgo.TryAbort:
		c.end(name, aborted)
	case err != nil:
		c.end(name, unknown)
		if ctx.Err() != nil {
			c.violated("%s: no answer to EndTxn within %s", name, maxEnd)
		}
	case done:
		c.end(name, committed)
	default:
		c.end(name, aborted)
	}
	return err == nil
}
