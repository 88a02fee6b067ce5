package streams_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

// slowStorage has one store, which takes longer to write an entry than a step takes for a record.
type slowStorage struct {
	streams.Store
	largest int
}

func (s *slowStorage) Open(name string) (streams.Store, error) {
	store, err := streams.InMemory().Open(name)
	s.Store = store
	return s, err
}

func (s *slowStorage) Write(entries []streams.Entry) error {
	s.largest = max(s.largest, len(entries))
	time.Sleep(time.Duration(len(entries)) * 2 * time.Millisecond)
	return s.Store.Write(entries)
}

func TestSlowStoreDoesNotMakeEachCommitLargerThanTheLast(t *testing.T) {
	inWorld(t, nil, func(w world) {
		w.must(w.Admin().CreateTopic(w.Context(), "keys", client.TopicConfig{Partitions: 1}))
		var pairs []string
		for i := range 3000 {
			pairs = append(pairs, fmt.Sprint(i, "=x"))
		}
		w.publish("keys", pairs...)
		topology, storage := streams.NewTopology("slow"), &slowStorage{}
		keys := streams.From(topology, textTopic("keys"))
		keys.ForEach(func(context.Context, streams.Record[string, string]) error {
			time.Sleep(time.Millisecond)
			return nil
		})
		streams.Count(keys, "count")
		_, stop := w.start(topology, streams.WithStorage(storage))
		time.Sleep(time.Minute)
		if w.must(stop()); storage.largest == 0 || storage.largest > 400 {
			w.Errorf("got a commit of %d entries, want 1 to 400", storage.largest)
		}
	})
}
