package broker

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/quota"
)

// A lookup has two steps: the leader finds the key's offset, which is its linearization point, and an ordinary read gets the record
// (lookup_read.go). If compaction or retention has removed that in between, the lookup begins again.

const (
	// maxLookupTime is how long a lookup waits for a leader, for its key index, and for memory.
	maxLookupTime = 10 * time.Second
	// lookupRetryDelay is the pause before a lookup begins again.
	lookupRetryDelay = 25 * time.Millisecond
)

var errLookupLate = msg.NotAnsweredf("its leader has not responded in time, and may be rebuilding its key index; try again")

// Lookup finds the latest record of a key, on any node. The caller bounds its requests in flight. done is called once, on any goroutine,
// possibly before Lookup returns, and must not block.
func (b *Broker) Lookup(c *auth.Client, q model.KeyQuery, done func(model.KeyResult, error)) {
	b.beginLookup(c, q, (*lookup).readRecord, done)
}

// lookup is a lookup in flight. Each of its steps starts the next, and only its timer runs beside them.
type lookup struct {
	*Broker
	client *auth.Client
	query  model.KeyQuery
	// found is the step after a key's offset is known. It calls finish.
	found func(l *lookup, id msg.TopicPartition, offset int64)

	mu    sync.Mutex
	timer clock.Timer
	// done is nil once the lookup has ended. late is its error if the time runs out.
	done func(model.KeyResult, error)
	late error
}

func (b *Broker) beginLookup(c *auth.Client, q model.KeyQuery, found func(*lookup, msg.TopicPartition, int64),
	done func(model.KeyResult, error)) {
	l := &lookup{Broker: b, client: c, query: q, found: found, done: done}
	l.mu.Lock()
	l.timer = b.o.Clock.AfterFunc(maxLookupTime, func() {
		l.mu.Lock()
		late := l.late
		l.mu.Unlock()
		l.end(model.KeyResult{}, late)
	})
	l.late = errLookupLate
	l.mu.Unlock()
	l.attempt()
}

// attempt asks the partition's leader for the key's offset.
func (l *lookup) attempt() {
	id, key, err := l.admitLookup(l.client, &l.query)
	if err != nil {
		l.end(model.KeyResult{}, err)
		return
	}
	leader := l.Leadership(id).Leader
	if leader == msg.NoNode {
		l.finish(id, model.KeyResult{}, msg.Errorf(kerr.LeaderNotAvailable, "it has no leader at the moment; try again"))
		return
	}
	if !l.setLate(id, errLookupLate) {
		return
	}
	q := &msg.FindKey{Key: key}
	q.Done = func(err error) {
		if err != nil || q.Offset == msg.Absent {
			l.finish(id, model.KeyResult{Offset: msg.Absent}, err)
		} else {
			l.found(l, id, q.Offset)
		}
	}
	if p, hosted := l.o.Directory.Partition(id); hosted && leader == l.o.Node {
		err = p.Post(q)
	} else {
		err = l.o.At(leader, msg.PartitionName(id)).Post(q)
	}
	if err != nil {
		q.Refuse(errLeaderMoves)
	}
}

// finish ends an attempt, and begins another one if its error may pass.
func (l *lookup) finish(id msg.TopicPartition, result model.KeyResult, err error) {
	if err == nil {
		err = rights.Consume.Check(l.o.Authority, l.client, l.query.Topic) // it may have been withdrawn during the wait
	}
	if err == nil || !l.mayPass(err) {
		result.Partition = id.Partition
		l.end(result, model.InPartition("reading", l.query.Topic, id.Partition, err))
	} else if l.setLate(id, err) {
		l.o.Clock.AfterFunc(lookupRetryDelay, l.attempt)
	}
}

// setLate sets the error for when the time runs out, and reports whether the lookup is still in flight.
func (l *lookup) setLate(id msg.TopicPartition, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.late = model.InPartition("reading", l.query.Topic, id.Partition, err)
	return l.done != nil
}

func (l *lookup) end(result model.KeyResult, err error) {
	l.mu.Lock()
	done := l.done
	l.done = nil
	l.timer.Stop()
	l.mu.Unlock()
	if done != nil {
		done(result, err)
	}
}

// mayPass reports whether a lookup is to be repeated here. A client that is throttled has to wait itself.
func (b *Broker) mayPass(err error) bool {
	select {
	case <-b.reader.Closing():
		return false
	default:
		return model.ErrorOf(err).Retriable && !errors.Is(err, kerr.ThrottlingQuotaExceeded)
	}
}

// admitLookup authorizes and validates a query, and returns its partition and key.
func (b *Broker) admitLookup(c *auth.Client, q *model.KeyQuery) (id msg.TopicPartition, key []byte, err error) {
	if err := rights.Consume.Check(b.o.Authority, c, q.Topic); err != nil {
		return id, nil, err
	}
	if pause := b.o.Quotas.Pause(c, quota.Consumed); pause > 0 {
		return id, nil, &quota.Throttled{Quota: "consumer_byte_rate", Pause: pause}
	}
	reject := func(code *kerr.Error, format string, args ...any) (msg.TopicPartition, []byte, error) {
		e := model.ErrorOf(msg.Errorf(code, "reading %.300s: "+format, append([]any{q.Topic}, args...)...))
		e.Retriable = false // a missing topic is retriable for clients with stale metadata, and this is the node's own
		return id, nil, e
	}
	if key = q.KeyBase64; q.Key != nil {
		key = []byte(*q.Key)
	}
	image := b.o.Image()
	topic, exists := image.Topic(q.Topic)
	switch {
	case (q.Key == nil) == (q.KeyBase64 == nil):
		return reject(kerr.InvalidRequest, "the request needs either key or key_base64")
	case len(key) > model.MaxLookupKey:
		return reject(kerr.InvalidRequest, "got a key of %d bytes, want at most %d", len(key), model.MaxLookupKey)
	case !exists:
		return reject(kerr.UnknownTopicOrPartition, "there is no such topic")
	case q.Partition != nil && !topic.Has(*q.Partition):
		return reject(kerr.UnknownTopicOrPartition, "it has no partition %d", *q.Partition)
	}
	switch config := b.o.Configs.Topic(image, topic); {
	case config.StoredBatches:
		return reject(kerr.InvalidRequest, "a topic has no key index while a link or an import writes to it: look the key up in the source")
	case config.Conditions != msg.KeyConditions:
		return reject(kerr.InvalidRequest, "the topic has no key index: set its config %s to key", msg.ConditionsConfig)
	}
	id = msg.TopicPartition{Topic: topic.ID, Partition: model.PartitionOf(key, len(topic.Partitions))}
	if q.Partition != nil {
		id.Partition = *q.Partition
	}
	return id, key, nil
}
