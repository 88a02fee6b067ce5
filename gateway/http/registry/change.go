package registry

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/storage"
	"github.com/troupe/troupe/wal/record"
)

// attempt is a change for one position of the topic. It may be sent several times, and is appended at most once.
type attempt struct {
	at      storage.Position
	records []record.Record
	// id is in a header of the first record. Keys and values don't tell whose records they are: of two equal deletions, one must fail.
	id string
	// unanswered is set if it may have been appended, or still may be.
	unanswered bool
	// decided is set when the record at the position has been read, and won if that is this attempt's.
	decided, won bool
}

// change makes the change that decide returns for the current state. decide is called again if others have changed the state
// meanwhile. It returns no records if there is nothing to change.
func (s *Store) change(ctx context.Context, decide func(*catalog.Catalog) ([]record.Record, error)) error {
	// A client that disconnects does not interrupt a change, so that it is not left half answered.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	a := new(attempt)
	defer s.watch(a)()
	for {
		if err := s.refresh(ctx); err != nil {
			return a.failure(err)
		}
		if done, err := s.prepare(a, decide); done || err != nil {
			return err
		}
		if a.at == (storage.Position{}) {
			if err := s.log.Create(); err != nil {
				return unavailable(err)
			}
			continue
		}
		err := s.log.Append(ctx, a.at, a.records)
		if err == nil {
			_ = s.refresh(ctx) // so that a read on this node finds it even if the leader is lost now
			return nil
		}
		if errors.Is(err, storage.ErrCopy) && !a.unanswered {
			return fail(notPermitted, "%v", err)
		}
		a.unanswered = a.unanswered || !errors.Is(err, kerr.OffsetOutOfRange)
		if !clock.Sleep(ctx, clock.System(), writePause) {
			return a.failure(err)
		}
	}
}

// prepare sets the attempt to make in the current state. done means that the last one has succeeded, or that there is nothing to change.
// An attempt is replaced only if it can't be in the topic, now or later, so the last call of decide describes what was written.
func (s *Store) prepare(a *attempt, decide func(*catalog.Catalog) ([]record.Record, error)) (done bool, _ error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if a.won {
		return true, nil
	}
	open := a.unanswered && !a.decided && a.at.Topic == s.at.Topic
	if open && a.at != s.at {
		return false, a.failure(errors.New("a write got no response, and the topic was compacted since"))
	}
	records, err := decide(s.catalog)
	switch {
	case open && (err != nil || !slices.EqualFunc(records, a.records, sameContent)):
		return false, a.failure(errors.New("a write got no response, and a permission or config has changed since"))
	case open:
		return false, nil
	case err != nil || len(records) == 0:
		return true, err
	}
	*a = attempt{at: s.at, records: records, id: rand.Text()}
	records[0].Headers = []record.Header{{Key: storage.WriteIDHeader, Value: []byte(a.id)}}
	return false, nil
}

func sameContent(a, b record.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

// unknownOutcome is the error of a change whose records may be in the topic, now or later.
type unknownOutcome struct{ error }

func (e unknownOutcome) Unwrap() error { return e.error }

// failure returns the response for a change that is given up.
func (a *attempt) failure(err error) error {
	if a.unanswered {
		return unknownOutcome{unavailable(fmt.Errorf("%w; the change may still have been made", err))}
	}
	return unavailable(err)
}

// watch has match decide an attempt, until stop is called.
func (s *Store) watch(a *attempt) (stop func()) {
	s.watching.Lock()
	defer s.watching.Unlock()
	s.attempts[a] = true
	return func() {
		s.watching.Lock()
		defer s.watching.Unlock()
		delete(s.attempts, a)
	}
}

// match decides the attempts for the position of a record. The caller holds mu for writing.
func (s *Store) match(topic msg.TopicID, r record.Record) {
	s.watching.Lock()
	defer s.watching.Unlock()
	for a := range s.attempts {
		if a.at == (storage.Position{Topic: topic, Offset: r.Offset}) {
			a.decided, a.won = true, len(r.Headers) == 1 && string(r.Headers[0].Value) == a.id
		}
	}
}
