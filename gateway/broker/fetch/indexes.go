package fetch

import (
	"container/list"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxIndexBytes bounds the indexes of batches. They also get at most the indexesDivisor-th part of the node's budget.
	maxIndexBytes, indexesDivisor = 32 << 20, 16
	// indexEntryBytes is the memory of an entry beside its index.
	indexEntryBytes = 400
	// indexIdleTime is how long an entry may be unused. It is dropped within twice that time.
	indexIdleTime = time.Minute
	// usualRatio is about what compressed records expand by.
	usualRatio = 4
)

// indexes keeps the indexes of the large batches that were read last. It is safe for concurrent use.
//
// An index costs more than one read, so a batch gets it at its second one. The first only leaves an entry that weighs about as much as the
// index would. So reads that are spread over more batches than fit build few indexes, which would be evicted before their first use.
type indexes struct {
	clock  clock.Clock
	budget *budget.Budget
	limit  int

	mu      sync.Mutex
	entries map[indexKey]*list.Element
	// recent has each *indexEntry, the last used first. weight is the sum of theirs, and at most limit. memory is what they really hold.
	recent list.List
	weight int
	memory budget.Reservation
	// sweeping means that the timer of sweep is set.
	sweeping bool
}

// indexKey identifies the content of a batch: its header has the offsets, the leader epoch and the checksum.
type indexKey struct {
	id     msg.TopicPartition
	header [record.HeaderSize]byte
}

type indexEntry struct {
	key indexKey
	// index is nil after the batch's first read, and if failed is set.
	index        *record.Index
	weight       int
	failed, used bool
}

func (e *indexEntry) memory() int {
	if e.index == nil {
		return indexEntryBytes
	}
	return indexEntryBytes + e.index.Memory()
}

func newIndexes(c clock.Clock, b *budget.Budget) *indexes {
	return &indexes{clock: c, budget: b, limit: min(maxIndexBytes, b.Size()/indexesDivisor), entries: map[indexKey]*list.Element{},
		memory: b.For(auth.Principal{Type: "Node", Name: "indexes"})}
}

// find returns the index of the batch with a header, or nil.
func (x *indexes) find(id msg.TopicPartition, header record.Batch) *record.Index {
	e, _ := x.use(indexKey{id, [record.HeaderSize]byte(header)})
	return e.index
}

func (x *indexes) use(key indexKey) (_ indexEntry, found bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	element := x.entries[key]
	if element == nil {
		return indexEntry{}, false
	}
	e := element.Value.(*indexEntry)
	e.used = e.used || !e.failed // a failure may have been for lack of memory, so it expires
	x.recent.MoveToFront(element)
	return *e, true
}

// learn notes the read of an intact batch, and returns its index or nil. The reader's share of the budget pays for building it.
func (x *indexes) learn(id msg.TopicPartition, b record.Batch, reader auth.Principal) *record.Index {
	key := indexKey{id, [record.HeaderSize]byte(b)}
	known, found := x.use(key)
	if known.index != nil || known.failed {
		return known.index
	}
	e := &indexEntry{key: key, used: true}
	if found {
		building := x.budget.For(reader)
		defer building.Release()
		index, err := record.NewIndex(b, TryReserve(&building))
		e.index, e.failed = index, err != nil
	}
	index := e.index
	if e.memory() > x.limit {
		e.index, e.failed = nil, true
	}
	e.weight = e.memory()
	if !found && b.Compression() != record.None {
		e.weight = min(usualRatio*len(b), x.limit/2)
	}
	x.add(e)
	return index
}

// add replaces the entry for a batch, and evicts others to make room. It leaves the entry out if the budget is used up.
func (x *indexes) add(e *indexEntry) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if old := x.entries[e.key]; old != nil {
		x.remove(old)
	}
	for x.weight+e.weight > x.limit && x.recent.Len() > 0 {
		x.remove(x.recent.Back())
	}
	if !x.memory.TryGrow(e.memory()) {
		return
	}
	x.entries[e.key], x.weight = x.recent.PushFront(e), x.weight+e.weight
	if !x.sweeping {
		x.sweeping = true
		x.clock.AfterFunc(indexIdleTime, x.sweep)
	}
}

func (x *indexes) remove(element *list.Element) {
	e := x.recent.Remove(element).(*indexEntry)
	delete(x.entries, e.key)
	x.weight -= e.weight
	x.memory.Correct(-e.memory())
}

// sweep drops the entries that were not used since the last sweep.
func (x *indexes) sweep() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, element := range x.entries {
		if e := element.Value.(*indexEntry); e.used {
			e.used = false
		} else {
			x.remove(element)
		}
	}
	x.sweeping = len(x.entries) > 0
	if x.sweeping {
		x.clock.AfterFunc(indexIdleTime, x.sweep)
	}
}
