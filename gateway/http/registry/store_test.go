package registry

import (
	"context"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/storage"
)

// leaderless is a topic whose partition has no leader.
type leaderless struct {
	memory
	asked chan struct{}
}

func (l *leaderless) Read(ctx context.Context, _ storage.Position) (storage.Page, error) {
	l.asked <- struct{}{}
	<-ctx.Done()
	return storage.Page{}, ctx.Err()
}

func TestUnknownIDIsUnavailableWithoutLeader(t *testing.T) {
	r := &Registry{store: NewStore(&leaderless{asked: make(chan struct{}, 1)}, zerolog.Nop())}
	r.store.loaded = true
	ended, end := context.WithCancel(t.Context())
	end()
	if _, err := r.Find(ended, nil, "", schemaid.ID{Number: 7}, rights.ReadSubject); err == nil || errorOf(err).Code != leaderUnknown {
		t.Errorf("got %v, want error %d", err, leaderUnknown)
	}
}

// A node reads the topic only when it gets a request, so what it knows may be very old.
func TestNodeWithoutLeaderCallsNothingMissing(t *testing.T) {
	topic := &memory{}
	a, b := serve(t, topic), serve(t, topic)
	b.want("POST", "/subjects/old/versions", avroSchema("R", "a"), 200, `{"id":1}`)
	a.want("POST", "/subjects/old/versions", avroSchema("R", "a", "b"), 200, `{"id":2}`)
	a.want("POST", "/subjects/new/versions", avroSchema("R", "a"), 200, `{"id":1}`)
	topic.offline.Store(true)
	const unavailable = `{"error_code":50004`
	b.want("GET", "/subjects/new/versions/latest", "", 500, unavailable)
	b.want("GET", "/subjects/old/versions/2", "", 500, unavailable)
	b.want("POST", "/subjects/old", avroSchema("R", "a", "b"), 500, unavailable)
	b.want("GET", "/subjects/old/versions", "", 200, "[1]")
	topic.offline.Store(false)
	b.want("GET", "/subjects/other/versions/latest", "", 404, `{"error_code":40401`)
}

func TestReadsDoNotWaitAsLongAsWrites(t *testing.T) {
	topic := &leaderless{asked: make(chan struct{}, 1)}
	s := NewStore(topic, zerolog.Nop())
	long, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	go func() { _ = s.refresh(long) }()
	<-topic.asked
	short, end := context.WithCancel(t.Context())
	end()
	if err := s.refresh(short); err == nil || long.Err() != nil {
		t.Errorf("got %v after the other request had ended (%v), want an error at once", err, long.Err())
	}
}
