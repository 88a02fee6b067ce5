package replica

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/keyindex"
)

// A leader gets its key index when the first append or lookup needs it. These wait while the core's owner reads the log. From then on the
// index has everything that is proposed, so it is dropped whenever a proposal is taken back or its outcome is unknown.

const (
	// maxWaitingLookups bounds the lookups that wait for the index.
	maxWaitingLookups = 10_000
	// A load is repeated after loadRetryDelay if the log could not be read, and after fullRetryDelay if the node had no room.
	loadRetryDelay, fullRetryDelay = time.Second, 30 * time.Second
	// cheapLoadBytes is the size of a log above which a partition with an index is not closed for being idle.
	cheapLoadBytes = 4 << 20
)

// keyState is the state of a leader's key index.
type keyState struct {
	index *keyindex.Index // nil unless it is loaded
	load  *KeyLoad        // nil unless it is being loaded
	// failure is why the last load has failed. Requests get it until retryAt.
	failure error
	retryAt time.Time
	lookups []lookup
}

type lookup struct {
	request *msg.FindKey
	key     msg.KeyHash
}

// KeyLoad asks the core's owner to load the records from Next to End into Index, on any goroutine. The owner then calls KeysLoaded, or
// releases the index.
type KeyLoad struct {
	Index     *keyindex.Index
	Next, End int64
	began     time.Time
}

// FindKey queues a lookup. A later AdvanceKeys decides it.
func (c *Core) FindKey(q *msg.FindKey) {
	if len(c.keys.lookups) >= maxWaitingLookups {
		c.answers = append(c.answers, answer{lookup: q, err: msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"partition %s of %s: %d lookups wait for its key index; try again", c.ID, c.Topic, maxWaitingLookups)})
		return
	}
	c.keys.lookups = append(c.keys.lookups, lookup{q, msg.HashKey(q.Key)})
	q.Key = nil // it may be large
}

// AdvanceKeys decides the lookups that need not wait, and returns a load if one is to begin. Call it before Propose, when the core has no
// Ready.
func (c *Core) AdvanceKeys(now time.Time) *KeyLoad {
	k := &c.keys
	if k.failure != nil && !now.Before(k.retryAt) {
		k.failure = nil
	}
	if !c.awaitsKeys() {
		for _, l := range k.lookups {
			c.decideLookup(l, now)
		}
		k.lookups = nil
		return nil
	}
	if k.load != nil || len(k.lookups)+len(c.queue.waiting()) == 0 || c.lastStable() < c.next {
		return nil
	}
	k.load = &KeyLoad{Index: keyindex.New(c.Keys, c.logStart), Next: c.logStart, End: c.next, began: now}
	return k.load
}

// awaitsKeys reports whether requests have to wait for the index. They don't wait for a transaction, which may take minutes.
func (c *Core) awaitsKeys() bool {
	return c.TopicConfig.Conditions == msg.KeyConditions && c.keys.index == nil && c.keys.failure == nil && c.Leads() &&
		c.damage == nil && c.producers.open.oldest == nil
}

// AwaitsLoad reports whether the core still needs a load.
func (c *Core) AwaitsLoad(l *KeyLoad) bool { return c.keys.load == l }

// LoadsKeys reports whether the core awaits any load.
func (c *Core) LoadsKeys() bool { return c.keys.load != nil }

// KeysLoaded ends a load that the core awaits, which is complete unless there is an error.
func (c *Core) KeysLoaded(l *KeyLoad, err error, now time.Time) {
	k := &c.keys
	if k.load = nil; err == nil {
		k.index = l.Index
		c.Keys.CountLoad(now.Sub(l.began))
		return
	}
	l.Index.Release()
	code, delay := kerr.KafkaStorageError, loadRetryDelay
	if errors.Is(err, keyindex.ErrNodeFull) {
		code, delay = kerr.PolicyViolation, fullRetryDelay
	}
	k.failure = msg.Errorf(code, "rebuilding the key index of partition %s of %s: %v; nothing was done", c.ID, c.Topic, err)
	k.retryAt = now.Add(delay)
	c.Logger.Warn().Err(err).Msg("the key index can't be rebuilt; appends and lookups are rejected")
}

// keyIndex returns the index of a leader for which awaitsKeys is false, or why it has none.
func (c *Core) keyIndex() (*keyindex.Index, error) {
	switch k := &c.keys; {
	case k.index != nil:
		k.index.Expire(c.logStart)
		return k.index, nil
	case k.failure != nil:
		return nil, k.failure
	case c.TopicConfig.Conditions != msg.KeyConditions:
		return nil, c.errConfigChanges()
	}
	return nil, msg.Errorf(kerr.LeaderNotAvailable,
		"partition %s of %s gets its key index when its open transactions have ended; nothing was done, try again", c.ID, c.Topic)
}

func (c *Core) decideLookup(l lookup, now time.Time) {
	var index *keyindex.Index
	err := c.checkServes(-1, "sending a lookup", now)
	if err == nil {
		index, err = c.keyIndex()
	}
	if err != nil {
		c.answers = append(c.answers, answer{lookup: l.request, err: err})
		return
	}
	c.Keys.CountLookup()
	var dependsOn int64
	l.request.Offset, dependsOn = index.Find(l.key)
	c.answerAfterCommit(answer{lookup: l.request}, dependsOn)
}

// dropKeys drops the index, and gives up its load.
func (c *Core) dropKeys() {
	if c.keys.index != nil {
		c.keys.index.Release()
	}
	c.keys = keyState{lookups: c.keys.lookups}
}

// failLookups fails the lookups that wait for the index.
func (c *Core) failLookups(err error) {
	for _, l := range c.keys.lookups {
		c.answers = append(c.answers, answer{lookup: l.request, err: err})
	}
	c.keys.lookups = nil
}

// KeepsKeys reports whether the partition should stay open while it is idle, because its index would take long to load again.
func (c *Core) KeepsKeys() bool {
	if c.keys.index == nil {
		return false
	}
	size := int64(0)
	for _, s := range c.Log.Segments() {
		size += s.Bytes
	}
	return size > cheapLoadBytes
}
