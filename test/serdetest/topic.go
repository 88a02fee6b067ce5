package serdetest

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema/storage"
	"github.com/troupe/troupe/wal/record"
)

// topic implements registry.Log in memory. A record's offset is its index.
type topic struct {
	mu      sync.Mutex
	records []record.Record
}

var topicID = msg.TopicID{1}

func (*topic) MinID() int                 { return 1 }
func (*topic) Create() error              { return nil }
func (*topic) Topic() (msg.TopicID, bool) { return topicID, true }

func (t *topic) Read(_ context.Context, at storage.Position) (storage.Page, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	end := storage.Position{Topic: topicID, Offset: int64(len(t.records))}
	return storage.Page{Records: slices.Clone(t.records[at.Offset:]), Next: end}, nil
}

// Append rejects a writer that has not read all records, as a partition does. Otherwise two schemas could get the same id.
func (t *topic) Append(_ context.Context, at storage.Position, records []record.Record) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at.Offset != int64(len(t.records)) {
		return kerr.OffsetOutOfRange
	}
	for _, r := range records {
		r.Offset = int64(len(t.records))
		t.records = append(t.records, r)
	}
	return nil
}
