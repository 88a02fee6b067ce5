package leaders

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

func TestWatchWaitsForTheLastLeader(t *testing.T) {
	const timeout = time.Second
	for _, c := range []struct {
		name  string
		at    []time.Duration // when each partition gets its leader
		event bool            // whether the node learns of it by an event
		want  time.Duration
	}{
		{"no partitions", nil, true, 0},
		{"all have leaders", []time.Duration{0, 0}, true, 0},
		{"one after the other, by events", []time.Duration{7 * time.Millisecond, 3 * time.Millisecond}, true, 7 * time.Millisecond},
		{"without an event", []time.Duration{0, 130 * time.Millisecond}, false, 2 * checkInterval},
		{"one never gets a leader", []time.Duration{0, time.Hour}, true, timeout},
	} {
		t.Run(c.name, func(t *testing.T) {
			clock := clock.NewVirtual(time.Unix(0, 0))
			w := NewWatch(clock)
			var ids []msg.TopicPartition
			for n, at := range c.at {
				id := msg.TopicPartition{Partition: int32(n)}
				ids = append(ids, id)
				if c.event {
					clock.AfterFunc(at, func() { w.Changed(id) })
				}
			}
			led := func(id msg.TopicPartition) bool { return clock.Passed() >= c.at[id.Partition] }
			runs, ran := 0, time.Duration(0)
			w.Await(ids, clock.Now().Add(timeout), led, func() { runs, ran = runs+1, clock.Passed() })
			clock.Advance(2 * time.Hour)
			if runs != 1 || ran != c.want {
				t.Errorf("ran %d times, the last time after %s, want once after %s", runs, ran, c.want)
			}
			if len(w.waiting) != 0 {
				t.Errorf("%d partitions are still waited for", len(w.waiting))
			}
		})
	}
}

func TestWatchEndsWaitsInTheirOrderAfterAChangeOfAll(t *testing.T) {
	clock := clock.NewVirtual(time.Unix(0, 0))
	w, led, ended := NewWatch(clock), false, ""
	for name, ids := range [][]msg.TopicPartition{{second, first, second}, {first}} {
		w.Await(ids, clock.Now().Add(time.Hour), func(msg.TopicPartition) bool { return led }, func() { ended += fmt.Sprint(name) })
	}
	led = true
	w.ChangedAll()
	clock.Advance(0)
	if ended != "01" || len(w.waiting)+len(w.waits) != 0 {
		t.Errorf("got the ends %q, and %d partitions in %d waits left, want 01 and none", ended, len(w.waiting), len(w.waits))
	}
}

// The readers of links call Changed, also while a node begins to wait for all of its partitions.
func TestWatchTakesChangesWhileAWaitBegins(t *testing.T) {
	ids := make([]msg.TopicPartition, 20_000)
	for i := range ids {
		ids[i].Partition = int32(i)
	}
	clock := clock.NewVirtual(time.Unix(0, 0))
	w := NewWatch(clock)
	var elected, runs atomic.Int32
	var elections sync.WaitGroup
	elections.Go(func() {
		for _, id := range ids {
			elected.Add(1)
			w.Changed(id)
		}
	})
	led := func(id msg.TopicPartition) bool { return id.Partition < elected.Load() }
	w.Await(ids, clock.Now().Add(time.Hour), led, func() { runs.Add(1) })
	elections.Wait()
	clock.Advance(0)
	if runs.Load() != 1 || len(w.waiting)+len(w.waits) != 0 {
		t.Errorf("got %d ends, and %d partitions in %d waits left, want 1 and none", runs.Load(), len(w.waiting), len(w.waits))
	}
}
