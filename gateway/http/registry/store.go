package registry

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/storage"
	"github.com/troupe/troupe/wal/record"
)

// Log is the topic with the registry's records (storage.Log).
type Log interface {
	Read(ctx context.Context, at storage.Position) (storage.Page, error)
	Append(ctx context.Context, at storage.Position, records []record.Record) error
	Create() error
	MinID() int
	Topic() (id msg.TopicID, ok bool)
}

const (
	// readTimeout is how long a request waits for the topic's leader. Then it is answered from what this node knows.
	readTimeout = 3 * time.Second
	// writeTimeout is how long a change may take, elections included.
	writeTimeout = 15 * time.Second
	// writePause is the pause after a change that others have overtaken or that got no answer.
	writePause = 5 * time.Millisecond
)

// Store keeps the registry's state up to date with the topic, and changes it through the topic. It is safe for concurrent use.
// The functions that its methods call run under its lock: they must not parse a schema or wait for memory.
type Store struct {
	log    Log
	logger zerolog.Logger

	// reading is held by the goroutine that reads the topic. arrived and covered number the requests for that: a read that has
	// begun after a request arrived covers it.
	reading chan struct{}
	arrived atomic.Int64
	covered int64
	// reloading reads the topic from its start, to replace the state. It is usually nil, and guarded by reading.
	reloading *Store

	mu      sync.RWMutex // guards what follows, and the outcomes of the attempts
	catalog *catalog.Catalog
	at      storage.Position
	loaded  bool

	uses uses

	watching sync.Mutex // guards attempts; it is locked after mu
	attempts map[*attempt]bool
}

// NewStore returns a store that reads the topic when it is needed.
func NewStore(log Log, logger zerolog.Logger) *Store {
	return &Store{log: log, logger: logger, reading: make(chan struct{}, 1), catalog: catalog.New(), attempts: map[*attempt]bool{}}
}

// refresh applies all records that were written before the call.
func (s *Store) refresh(ctx context.Context) error {
	number := s.arrived.Add(1)
	select {
	case s.reading <- struct{}{}:
		defer func() { <-s.reading }()
	case <-ctx.Done(): // one that writes waits for a leader longer than those that read
		return fmt.Errorf("another request is still reading the topic: %w", ctx.Err())
	}
	if s.covered >= number {
		return nil
	}
	covers := s.arrived.Load()
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	s.covered = covers
	s.mu.Lock()
	s.loaded = true
	s.mu.Unlock()
	return nil
}

// catchUp reads the topic to its end. The caller holds reading.
func (s *Store) catchUp(ctx context.Context) error {
	for s.reloading == nil {
		at := s.position()
		page, err := s.log.Read(ctx, at)
		if err != nil {
			return err
		}
		// A node reads only when it gets a request, so compaction may have removed the tombstone of something that it still has.
		if s.loaded && page.Next.Topic == at.Topic && int64(len(page.Records)) < page.Next.Offset-at.Offset {
			s.reloading = NewStore(s.log, zerolog.Nop())
		}
		s.apply(page)
		if !page.More && s.reloading == nil {
			return nil
		}
	}
	if err := s.reloading.catchUp(ctx); err != nil {
		return err // the next request continues
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.catalog, s.at, s.reloading = s.reloading.catalog, s.reloading.at, nil
	return nil
}

func (s *Store) position() storage.Position {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.at
}

func (s *Store) apply(page storage.Page) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if page.Next.Topic != s.at.Topic {
		s.catalog = catalog.New() // the topic was created, or deleted and created again
	}
	for _, r := range page.Records {
		if err := s.catalog.Apply(r); err != nil {
			s.logger.Warn().Err(err).Msg("a record of the schema registry has no effect")
		}
		s.match(page.Next.Topic, r)
	}
	s.at = page.Next
}

// view calls read with the current state. Without a leader of the topic it is the state that this node knows, if any, and stale is
// the reason.
func (s *Store) view(ctx context.Context, read func(*catalog.Catalog)) (stale, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	stale = s.refresh(ctx)
	s.mu.RLock()
	defer s.mu.RUnlock()
	if stale != nil && (!s.loaded || s.outdated()) {
		return nil, unavailable(stale)
	}
	read(s.catalog)
	return stale, nil
}

// current is view for a caller that must not take an old state for the current one. It fails without a leader of the topic.
func (s *Store) current(ctx context.Context, read func(*catalog.Catalog) error) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if err := s.refresh(ctx); err != nil {
		return unavailable(err)
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return read(s.catalog)
}

// outdated reports whether the topic was deleted since it was read, and perhaps created again. The caller holds mu.
func (s *Store) outdated() bool {
	id, ok := s.log.Topic()
	return ok && id != s.at.Topic
}

// latest calls read with the state that this node knows, without asking for news. If the topic was deleted since, the state is empty.
func (s *Store) latest(read func(*catalog.Catalog) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.outdated() {
		return read(catalog.New())
	}
	return read(s.catalog)
}

// index makes versions that have been identified known to the catalog's IDOf.
func (s *Store) index(versions []*catalog.Version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.catalog.Index(versions)
}
