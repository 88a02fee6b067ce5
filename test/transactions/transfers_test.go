//go:build e2e

package transactions

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/test/internal/franz"
)

// maxEnd limits how long a client may wait for an answer while faults are injected. Longer means that a transaction hangs.
const maxEnd = 2 * time.Minute

// clients makes the clients of a run.
type clients struct {
	bootstrap []string
	*history
}

// options returns those of a transactional client. Half of the clients use the protocol from before KIP-890, in which they add
// partitions to a transaction themselves and keep their epoch, so that one transactional id changes between both.
func (c clients) options(id string, timeout time.Duration) []kgo.Opt {
	versions := kversion.Stable()
	if rand.IntN(2) == 0 {
		versions = kversion.V3_9_0()
	}
	return []kgo.Opt{
		kgo.MaxVersions(versions),
		kgo.SeedBrokers(c.bootstrap...), kgo.TransactionalID(id), kgo.TransactionTimeout(timeout),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.RequestRetries(20), // so that faults leave some outcomes unknown
	}
}

// transfer runs transactions of one transactional id until working ends. Some are aborted, some exceed their time-out if
// that is short, some are left open, and some are taken over by another producer with the same id before they are committed.
func (c clients) transfer(working context.Context, id string, timeout time.Duration) {
	for working.Err() == nil {
		producer, err := franz.NewClient(c.options(id, timeout)...)
		if err != nil {
			c.violated("%s: %v", id, err)
			return
		}
		for working.Err() == nil && c.transferOnce(producer, id, timeout) {
			time.Sleep(5 * time.Millisecond) // leaves the nodes some of the machine
		}
		producer.Close()
	}
}

// transferOnce runs one transaction. It reports whether the producer can be used for another one.
func (c clients) transferOnce(producer *kgo.Client, id string, timeout time.Duration) (usable bool) {
	ctx, cancel := context.WithTimeout(context.Background(), maxEnd)
	defer cancel()
	if producer.BeginTransaction() != nil {
		return false
	}
	name := c.begin(id)
	if c.acknowledged(producer.ProduceSync(ctx, c.amounts(name)...)) != nil {
		return c.endTransfer(ctx, producer, name, kgo.TryAbort)
	}
	switch n := rand.IntN(100); {
	case n < 10:
		return c.endTransfer(ctx, producer, name, kgo.TryAbort)
	case n < 13:
		c.end(name, aborted) // nobody will ever ask to commit it
		return false
	case n < 18:
		return c.takeOver(ctx, producer, name, id, timeout)
	case n < 25 && timeout < 5*time.Second:
		time.Sleep(rand.N(2 * timeout))
	}
	return c.endTransfer(ctx, producer, name, kgo.TryCommit)
}

// amounts returns the records of a transaction. Their sum is zero.
func (c clients) amounts(name string) []*kgo.Record {
	size := 2 + rand.IntN(5)
	var all []*kgo.Record
	sum := 0
	for i := range size {
		amount := rand.IntN(200) - 100
		if i == size-1 {
			amount = -sum
		}
		sum += amount
		value := entry{transaction: name, index: i, size: size, amount: amount, from: place{topic: "-"}}.String()
		all = append(all, &kgo.Record{Topic: accounts, Partition: rand.Int32N(accountPartitions), Value: []byte(value)})
	}
	return all
}

func (c clients) endTransfer(ctx context.Context, producer *kgo.Client, name string, how kgo.TransactionEndTry) (usable bool) {
	if how == kgo.TryAbort {
		c.end(name, aborted)
		if producer.AbortBufferedRecords(ctx) != nil {
			return false
		}
		return producer.EndTransaction(ctx, how) == nil
	}
	err := producer.EndTransaction(ctx, kgo.TryCommit)
	switch {
	case err == nil:
		c.end(name, committed)
		return true
	case errors.Is(err, kerr.OperationNotAttempted):
		return c.endTransfer(ctx, producer, name, kgo.TryAbort)
	case ctx.Err() != nil:
		c.violated("%s: no answer to EndTxn within %s", name, maxEnd)
	}
	c.end(name, unknown)
	return false
}

// takeOver starts another producer with the same transactional id, and then commits the transaction of the first one, which
// must fail.
func (c clients) takeOver(ctx context.Context, producer *kgo.Client, name, id string, timeout time.Duration) (usable bool) {
	successor, err := franz.NewClient(c.options(id, timeout)...)
	if err != nil {
		c.violated("%s: %v", id, err)
		return false
	}
	defer successor.Close()
	if _, _, err := successor.ProducerID(ctx); err != nil {
		return c.endTransfer(ctx, producer, name, kgo.TryAbort)
	}
	if producer.EndTransaction(ctx, kgo.TryCommit) == nil {
		c.violated("%s was committed by a producer whose successor had begun", name)
	}
	c.end(name, aborted)
	return false
}
