package leaders

import (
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
