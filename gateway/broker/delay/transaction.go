package delay

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

const (
	// transactionTimeout ends the transaction of a scheduler that has no successor. Until then it holds back the target's read_committed
	// consumers.
	transactionTimeout = 30 * time.Second
	// A request is repeated every retryInterval for retryFor, which outlasts a failover. An append is given up after appendTimeout.
	retryInterval, retryFor, appendTimeout = 50 * time.Millisecond, 10 * time.Second, 5 * time.Second
)

// transactions makes a scheduler's requests to coordinators and to the target. Its callbacks are called once, on any goroutine.
type transactions struct {
	o       *Options
	broker  *broker.Broker
	staging msg.TopicPartition
	topic   string
	// stoppedAt is when the scheduler has stopped, or nil.
	stoppedAt atomic.Pointer[time.Time]
}

// id returns the transactional id. A topic that is created again has other ones.
func (t *transactions) id() string {
	return fmt.Sprintf("%s%s.%d", msg.DelayGroupPrefix, t.staging.Topic, t.staging.Partition)
}

// retry repeats an idempotent request while its errors are retriable, and for at most grace after the scheduler has stopped.
func (t *transactions) retry(grace time.Duration, attempt func(done func(error)), done func(error)) {
	clock := t.o.System.Clock()
	deadline := clock.Now().Add(retryFor)
	var try func()
	try = func() {
		attempt(func(err error) {
			if err == nil || !model.ErrorOf(err).Retriable && !errors.Is(err, kerr.ConcurrentTransactions) || clock.Now().After(deadline) {
				done(err)
				return
			}
			clock.AfterFunc(retryInterval, func() {
				if at := t.stoppedAt.Load(); at != nil && clock.Now().Sub(*at) >= grace {
					done(err)
				} else {
					try()
				}
			})
		})
	}
	try()
}

// open fences all earlier producers of the id, and then fetches the cursor.
func (t *transactions) open(done func(msg.Producer, due.Cursor, error)) {
	var p msg.Producer
	var cursor due.Cursor
	t.retry(0, func(done func(error)) { t.initialize(&p, done) }, func(err error) {
		if err != nil {
			done(p, cursor, fmt.Errorf("initializing transactional id %s: %w", t.id(), err))
			return
		}
		t.retry(0, func(done func(error)) {
			t.broker.FetchCursors(t.topic, t.staging.Topic, []int32{t.staging.Partition}, true, func(all []due.Cursor, err error) {
				if err == nil {
					cursor = all[0]
				}
				done(err)
			})
		}, func(err error) { done(p, cursor, err) })
	})
}

// initialize creates the topics of both kinds of coordinators if necessary, so that the first round need not wait for that.
func (t *transactions) initialize(p *msg.Producer, done func(error)) {
	limit := time.Duration(t.o.Configs.BrokerNumber(t.o.Image(), "transaction.max.timeout.ms")) * time.Millisecond
	q := &msg.InitTransactions{Producer: msg.Producer{TransactionalID: t.id(), ID: -1, Epoch: -1}, Timeout: min(transactionTimeout, limit)}
	t.broker.EnsureOffsetsTopic(func(_ *metadata.Topic, noOffsets error) {
		t.broker.EnsureTransactionsTopic(func(_ *metadata.Topic, err error) {
			if err = cmp.Or(noOffsets, err); err != nil {
				done(err)
				return
			}
			t.broker.Router().Send(route.Transactions, t.id(), q, func(err error) {
				*p = msg.Producer{TransactionalID: t.id(), ID: q.NewID, Epoch: q.NewEpoch}
				done(err)
			})
		})
	})
}

// cursorWrite stands for the cursor among the partitions that a round writes to.
const cursorWrite = -1

// commit delivers a round in one transaction, and returns the producer for the next one. After an error the outcome is unknown, and the
// transaction may be open. A write that has failed before goes first and alone, so that the others are not aborted again and again.
func (t *transactions) commit(p msg.Producer, r *round, now time.Time, done func(next msg.Producer, err error)) {
	writes := map[int32]func(done func(error)){cursorWrite: func(done func(error)) { t.commitCursor(p, r.cursor, done) }}
	for partition, records := range r.batches {
		b := record.Build(records, now)
		b.StampProducer(p.ID, p.Epoch, 0) // each transaction has an epoch of its own
		b.StampTransaction()
		writes[partition] = func(done func(error)) { t.append(p, r.target, partition, b, done) }
	}
	finish := func(err error) {
		if err != nil {
			t.abort(p, func() { done(p, err) })
		} else {
			t.end(p, done)
		}
	}
	if r.failed == nil || len(writes) == 1 {
		t.writeAll(r, writes, finish)
		return
	}
	t.retry(handoverTime, writes[*r.failed], func(err error) {
		if err != nil {
			finish(err)
			return
		}
		delete(writes, *r.failed)
		t.writeAll(r, writes, finish)
	})
}

// writeAll makes writes at the same time, and notes the first that fails in their round.
func (t *transactions) writeAll(r *round, writes map[int32]func(done func(error)), done func(error)) {
	var mu sync.Mutex
	var failure error
	waiting := len(writes)
	for _, to := range slices.Sorted(maps.Keys(writes)) {
		t.retry(handoverTime, writes[to], func(err error) {
			mu.Lock()
			if err != nil && failure == nil {
				failure, r.failed = err, &to
			}
			waiting--
			last := waiting == 0
			mu.Unlock()
			if last {
				done(failure)
			}
		})
	}
}

func (t *transactions) append(p msg.Producer, to target, partition int32, b record.Batch, done func(error)) {
	q := msg.AppendRecords{Partition: msg.TopicPartition{Topic: to.id, Partition: partition}, LeaderEpoch: -1,
		TransactionalID: p.TransactionalID, Batches: bytes.Clone(b)} // an earlier attempt may still write to its bytes
	t.broker.Append(to.name, q, appendTimeout, func(_ msg.AppendedRecords, err error) { done(err) })
}

func (t *transactions) commitCursor(p msg.Producer, cursor due.Cursor, done func(error)) {
	q := &msg.CommitOffsets{
		Group: msg.DelayGroupPrefix + t.topic, Epoch: msg.Unassigned, Retention: -1,
		Transaction: &msg.OffsetsTransaction{Producer: p, Version: msg.TransactionV2},
		Offsets: []msg.CommittedOffset{{Topic: t.topic, TopicID: t.staging.Topic, Partition: t.staging.Partition, Offset: cursor.Start,
			LeaderEpoch: -1, Metadata: cursor.Metadata()}},
	}
	t.broker.SendToGroup(q.Group, q, func(err error) {
		if err == nil {
			err = q.Offsets[0].Err
		}
		done(err)
	})
}

func (t *transactions) end(p msg.Producer, done func(next msg.Producer, err error)) {
	next := p
	t.retry(handoverTime, func(done func(error)) {
		q := &msg.EndTransaction{Producer: p, Version: msg.TransactionV2, Commit: true}
		t.broker.Router().Send(route.Transactions, p.TransactionalID, q, func(err error) {
			next.ID, next.Epoch = q.NewID, q.NewEpoch
			done(err)
		})
	}, func(err error) { done(next, err) })
}

// abort makes one attempt to let the target's read_committed consumers continue before the next call of open, which ends the transaction
// in any case.
func (t *transactions) abort(p msg.Producer, done func()) {
	q := &msg.EndTransaction{Producer: p, Version: msg.TransactionV2}
	t.broker.Router().Send(route.Transactions, p.TransactionalID, q, func(error) { done() })
}
