package registry

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema/storage"
	"github.com/troupe/troupe/wal/record"
)

// memory is a topic in memory, which several registries can share as nodes do.
type memory struct {
	mu      sync.Mutex
	id      byte // of the topic, 0 while there is none
	records []record.Record
	next    int64
	// unanswered is how many of the next appends succeed and report an error.
	unanswered int
	// offline makes reads fail.
	offline atomic.Bool
	// intercept replaces the next append, which write carries out.
	intercept atomic.Pointer[func(write func() error) error]
}

func (*memory) MinID() int { return 1 }

func (m *memory) Create() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.id = max(m.id, 1)
	return nil
}

func (m *memory) Topic() (msg.TopicID, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return msg.TopicID{m.id}, true
}

// Read returns one record at a time, so that a reader has to go on.
func (m *memory) Read(_ context.Context, at storage.Position) (storage.Page, error) {
	if m.offline.Load() {
		return storage.Page{}, kerr.LeaderNotAvailable
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.id == 0 {
		return storage.Page{}, nil
	}
	if at.Topic != (msg.TopicID{m.id}) {
		at = storage.Position{Topic: msg.TopicID{m.id}}
	}
	for _, r := range m.records {
		if r.Offset >= at.Offset {
			next := storage.Position{Topic: at.Topic, Offset: r.Offset + 1}
			return storage.Page{Records: []record.Record{r}, Next: next, More: next.Offset < m.next}, nil
		}
	}
	return storage.Page{Next: storage.Position{Topic: at.Topic, Offset: m.next}}, nil
}

func (m *memory) Append(_ context.Context, at storage.Position, records []record.Record) error {
	if intercept := m.intercept.Swap(nil); intercept != nil {
		return (*intercept)(func() error { return m.write(at, records) })
	}
	return m.write(at, records)
}

func (m *memory) write(at storage.Position, records []record.Record) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at.Offset != m.next {
		return kerr.OffsetOutOfRange
	}
	m.add(records...)
	if m.unanswered > 0 {
		m.unanswered--
		return errors.New("no answer")
	}
	return nil
}

func (m *memory) add(records ...record.Record) {
	for _, r := range records {
		r.Offset = m.next
		m.next++
		m.records = append(m.records, r)
	}
}

// recreate deletes the topic and creates it again.
func (m *memory) recreate() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.id, m.records, m.next = m.id+1, nil, 0
}

// compact keeps the last record of each key, and no tombstones.
func (m *memory) compact(t *testing.T) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	last := map[string]int64{}
	for _, r := range m.records {
		last[string(r.Key)] = r.Offset
	}
	m.records = slices.DeleteFunc(m.records, func(r record.Record) bool { return last[string(r.Key)] != r.Offset || r.Value == nil })
}
