package streams_test

import (
	"context"
	"fmt"
	"strconv"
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

// backlog publishes records with one key, and with their numbers as values and as milliseconds of event time.
func (w world) backlog(topic string, records int) {
	w.Helper()
	p := w.Publisher()
	for n := range records {
		m := client.Message{Topic: topic, Key: []byte("k"), Value: fmt.Append(nil, n), Time: time.UnixMilli(int64(n))}
		p.PublishAsync(w.Context(), m)
	}
	w.must(p.Flush(w.Context()))
}

func TestABacklogIsCommittedWhollyAndInOrder(t *testing.T) {
	inWorld(t, []string{"keys", "counts"}, func(w world) {
		const records = 3000
		w.backlog("keys", records)
		topology := streams.NewTopology("backlog")
		keys := streams.From(topology, textTopic("keys"))
		// Without state, no message of a changelog follows the output.
		streams.Map(keys, func(_ context.Context, _, value string) (int64, error) {
			n, err := strconv.ParseInt(value, 10, 64)
			return n + 1, err
		}).To(countsTopic)
		keys.ForEach(func(_ context.Context, r streams.Record[string, string]) error {
			if r.Value == "2500" { // a commit is due in the middle of the backlog
				time.Sleep(200 * time.Millisecond)
			}
			return nil
		})
		_, stop := w.start(topology)
		w.must(stop())
		w.wantCounts(map[string]int64{"k": records})
	})
}

func TestOutputIsPublishedBeforeItsCommitIsDue(t *testing.T) {
	for name, step := range map[string]time.Duration{"when the input ends": 0, "while steps are slow": 100 * time.Millisecond} {
		inWorld(t, []string{"keys", "copies"}, func(w world) {
			w.backlog("keys", 20)
			topology := streams.NewTopology("early")
			keep := func(string, string) bool { time.Sleep(step); return true }
			streams.From(topology, textTopic("keys")).Filter(keep).To(textTopic("copies"))
			_, stop := w.start(topology, streams.CommitEvery(4*time.Second))
			ends, err := w.Admin().Offsets(w.Context(), "copies", client.Latest())
			w.must(err)
			if got := ends[0] + ends[1] + ends[2] + ends[3]; got < 5 {
				w.Errorf("%s: got %d records after a second, want at least 5", name, got)
			}
			w.must(stop())
		})
	}
}

func TestASessionThatGrowsWithinACommitLeavesNoTombstones(t *testing.T) {
	inWorld(t, []string{"keys"}, func(w world) {
		w.backlog("keys", 300)
		topology := streams.NewTopology("busy")
		streams.CountWindows(streams.From(topology, textTopic("keys")), "count", streams.Sessions(time.Hour).Grace(0))
		_, stop := w.start(topology)
		w.must(stop())
		if got := len(w.read("busy-count-changelog")); got == 0 || got > 30 {
			w.Errorf("got %d records in the changelog, want 1 to 30", got)
		}
	})
}
