package sim

import (
	"fmt"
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
}

// processing is one time that a record was processed.
type processing struct {
	record *inputRecord
	at     time.Duration
	// instance is "" for a result in the output topic, whose order is known only within outputPartition.
	instance        string
	outputPartition int32
	// byOwner is true if the instance owned the record's partition. revokedAt is when it had given that up in good order, or 0.
	byOwner   bool
	revokedAt time.Duration
}

// recordBook has a trial's records and their processing. It is safe for concurrent use.
type recordBook struct {
	mu      sync.Mutex
	all     []*inputRecord // in the order of their publication
	byID    map[string]*inputRecord
	history []processing
	// revokedAt has the partitions whose last callback in an instance was a revocation.
	revokedAt map[instancePartition]time.Duration
	// outlived is the time of each instance's last revocation that a write has outlived.
	outlived map[string]time.Duration
	// zombies are the instances that were paused or disconnected. No application can keep them from writing late.
	zombies map[string]bool
}

type instancePartition struct {
	instance  string
	partition client.TopicPartition
}

func newRecordBook() *recordBook {
	return &recordBook{
		byID: map[string]*inputRecord{}, revokedAt: map[instancePartition]time.Duration{},
		outlived: map[string]time.Duration{}, zombies: map[string]bool{},
	}
}

// add reports false if the id is taken.
func (b *recordBook) add(id string, m client.Message) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byID[id] != nil {
		return false
	}
	b.byID[id] = &inputRecord{
		id: id, key: slices.Clone(m.Key), partition: client.TopicPartition{Topic: m.Topic}, publishedAt: time.Since(epoch),
	}
	b.all = append(b.all, b.byID[id])
	return true
}

func (b *recordBook) setPosition(id string, ack client.Ack) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r := b.byID[id]; r != nil {
		r.partition.Partition, r.offset = ack.Partition, ack.Offset
	}
}

func (b *recordBook) setRevoked(instance string, partitions []client.TopicPartition, revoked bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range partitions {
		if revoked {
			b.revokedAt[instancePartition{instance, p}] = time.Since(epoch)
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
	r.processed = true
	p.record, p.at, p.byOwner = r, time.Since(epoch), slices.Contains(owned, r.partition)
	if !b.zombies[p.instance] {
		p.revokedAt = b.revokedAt[instancePartition{p.instance, r.partition}]
	}
	b.history = append(b.history, p)
}

// snapshot returns all records, those that are not processed yet, and the history.
func (b *recordBook) snapshot() (all, waiting []*inputRecord, history []processing) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.all {
		if !r.processed {
			waiting = append(waiting, r)
		}
	}
	return b.all, waiting, b.history // both only grow
}
