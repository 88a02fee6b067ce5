package sim

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// inputRecord is a record that a trial has published.
type inputRecord struct {
	id          string
	key         []byte
	publishedAt time.Duration
	// partition and offset are set once it is acknowledged.
	partition client.TopicPartition
	offset    int64
	processed bool
	fate      fate
}

// fate says whether a record has to be processed.
type fate int

const (
	required fate = iota
	aborted
	// undecided is a record whose transaction has an unknown outcome.
	undecided
)

type recordPosition struct {
	partition client.TopicPartition
	offset    int64
}

// processing is one time that a record was processed.
type processing struct {
	record *inputRecord
	at     time.Duration
	// instance is "" for a result in the output topic, whose order is known only within outputPartition.
	instance        string
	outputPartition int32
	// byOwner is true if the instance owned the record's partition. revokedAt is when it had given that up in good order, or 0.
	byOwner    bool
	revokedAt  time.Duration
	deadLetter bool
	// unreported is true if the record was only found in the database, at some time after its write. A report replaces such an entry.
	unreported bool
}

// recordBook has a trial's records and their processing. It is safe for concurrent use.
type recordBook struct {
	now func() time.Duration

	mu         sync.Mutex
	all        []*inputRecord // in the order of their publication
	byID       map[string]*inputRecord
	byPosition map[recordPosition]*inputRecord
	history    []processing
	// revokedAt has the partitions whose last callback in an instance was a revocation.
	revokedAt map[instancePartition]time.Duration
	// outlived is the time of each instance's last revocation that a write has outlived.
	outlived map[string]time.Duration
	// zombies are the instances that were paused, disconnected or in an outage. No application can keep them from writing late.
	zombies map[string]bool
}

type instancePartition struct {
	instance  string
	partition client.TopicPartition
}

func newRecordBook(now func() time.Duration) *recordBook {
	return &recordBook{
		now: now, byPosition: map[recordPosition]*inputRecord{},
		byID: map[string]*inputRecord{}, revokedAt: map[instancePartition]time.Duration{},
		outlived: map[string]time.Duration{}, zombies: map[string]bool{},
	}
}

// add reports false if the id is taken.
func (b *recordBook) add(id string, m client.Message, f fate) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byID[id] != nil {
		return false
	}
	b.byID[id] = &inputRecord{
		id: id, key: slices.Clone(m.Key), partition: client.TopicPartition{Topic: m.Topic}, publishedAt: b.now(), fate: f,
	}
	b.all = append(b.all, b.byID[id])
	return true
}

func (b *recordBook) setPosition(id string, ack client.Ack) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r := b.byID[id]; r != nil {
		r.partition.Partition, r.offset = ack.Partition, ack.Offset
		b.byPosition[recordPosition{r.partition, r.offset}] = r
	}
}

// at returns the record at a position, or nil.
func (b *recordBook) at(p client.TopicPartition, offset int64) *inputRecord {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.byPosition[recordPosition{p, offset}]
}

func (b *recordBook) has(id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.byID[id] != nil
}

// firstIn returns a partition's first required record from one offset up to but not including another, or nil.
func (b *recordBook) firstIn(p client.TopicPartition, first, end int64) *inputRecord {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.all {
		if r.fate == required && first <= r.offset && r.offset < end && b.byPosition[recordPosition{p, r.offset}] == r {
			return r
		}
	}
	return nil
}

// followsGap reports whether the offset before a record has none that is required.
func (b *recordBook) followsGap(r *inputRecord) bool {
	return r.offset > 0 && b.firstIn(r.partition, r.offset-1, r.offset) == nil
}

func (b *recordBook) setUndecided(ids []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range ids {
		if r := b.byID[id]; r != nil {
			r.fate = undecided
		}
	}
}

// waitingIn returns a partition's acknowledged records that are not processed yet, from one offset up to but not including another.
func (b *recordBook) waitingIn(p client.TopicPartition, first, end int64) (waiting []*inputRecord) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.all {
		if !r.processed && r.fate == required && first <= r.offset && r.offset < end && b.byPosition[recordPosition{p, r.offset}] == r {
			waiting = append(waiting, r)
		}
	}
	return waiting
}

func (b *recordBook) setRevoked(instance string, partitions []client.TopicPartition, revoked bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range partitions {
		if revoked {
			b.revokedAt[instancePartition{instance, p}] = b.now()
		} else {
			delete(b.revokedAt, instancePartition{instance, p})
		}
	}
}

// isFirstAfterRevocation reports, once for each revocation, that an instance still works on a record whose partition it has given up.
func (b *recordBook) isFirstAfterRevocation(instance, id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	at := b.revokedAt[instancePartition{instance, b.byID[id].partition}]
	if at <= b.outlived[instance] {
		return false
	}
	b.outlived[instance] = at
	return true
}

func (b *recordBook) addZombie(instance string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.zombies[instance] = true
}

func (b *recordBook) listZombies() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Keys(b.zombies))
}

// checkIDs needs at least one record.
func (b *recordBook) checkIDs(ids []string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range ids {
		if b.byID[id] == nil {
			return fmt.Errorf("no record has the id %q: want one from App.Record, such as %q; by default it is the record's value",
				id, b.all[0].id)
		}
	}
	return nil
}

// count adds a processing of a record by an instance that owns these partitions.
func (b *recordBook) count(id string, p processing, owned []client.TopicPartition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.byID[id]
	if r.processed {
		b.history = slices.DeleteFunc(b.history, func(p processing) bool { return p.unreported && p.record == r })
	}
	r.processed = true
	p.record, p.at, p.byOwner = r, b.now(), slices.Contains(owned, r.partition)
	if !b.zombies[p.instance] {
		p.revokedAt = b.revokedAt[instancePartition{p.instance, r.partition}]
	}
	b.history = append(b.history, p)
}

// countStored counts the records that have rows, unless they are processed already.
func (b *recordBook) countStored(rows map[string]int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.all {
		if rows[r.id] > 0 && !r.processed {
			r.processed = true
			b.history = append(b.history, processing{record: r, at: b.now(), unreported: true})
		}
	}
}

// snapshot returns all required records, those that are not processed yet, and their history.
func (b *recordBook) snapshot() (all, waiting []*inputRecord, history []processing) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.all {
		if r.fate != required {
			continue
		}
		all = append(all, r)
		if !r.processed {
			waiting = append(waiting, r)
		}
	}
	return all, waiting, slices.DeleteFunc(slices.Clone(b.history), func(p processing) bool { return p.record.fate != required })
}

// countWaiting is cheaper than a snapshot.
func (b *recordBook) countWaiting() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.all {
		if r.fate == required && !r.processed {
			n++
		}
	}
	return n
}

func (b *recordBook) countHistory() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.history)
}

// findAborted finds a record of an aborted transaction that was processed.
func (b *recordBook) findAborted() *finding {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.history {
		if p.record.fate == aborted {
			text := "was processed although its transaction was aborted: read with the isolation level read_committed"
			return &finding{guarantee: "read-committed", record: p.record, text: text, at: p.at}
		}
	}
	return nil
}
