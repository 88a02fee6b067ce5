//go:build e2e

package conformance

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var pausesAt = flag.String("streams.pauses", "", "the address of a cluster of one node for BenchmarkTaskPauses")

// pausedGroup has members that open and close tasks at once, and otherwise follow the coordinator's intervals.
type pausedGroup struct {
	*streamsScript
	next map[*streamsMember]time.Time
}

// BenchmarkTaskPauses measures for how long the protocol leaves tasks without a member when the third one joins, and when it leaves.
func BenchmarkTaskPauses(b *testing.B) {
	if *pausesAt == "" {
		b.Skip("set -streams.pauses")
	}
	const groups, rounds = 10, 3
	var joins, leaves atomic.Int64
	var all sync.WaitGroup
	topic := fmt.Sprint("pauses-", rand.Uint32())
	ask[kmsg.Response](dial(b, *pausesAt), &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 20_000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 6, ReplicationFactor: 1}}})
	for i := range groups {
		g := pausedGroup{&streamsScript{w: dial(b, *pausesAt), group: fmt.Sprint(topic, "-", i)}, map[*streamsMember]time.Time{}}
		if err := g.w.conn.SetDeadline(time.Now().Add(10 * time.Minute)); err != nil {
			b.Fatal(err)
		}
		g.awaitCoordinator()
		add := func(id string) (*streamsMember, time.Duration) {
			m := g.join("", id, topology(reading("0", topic)))
			g.next[m] = time.Now()
			return m, g.settle()
		}
		all.Go(func() {
			add("a")
			add("b")
			for round := range rounds {
				m, paused := add(fmt.Sprint("c", round))
				joins.Add(paused.Milliseconds())
				g.beat("", m, inEpoch(-1))
				delete(g.next, m)
				leaves.Add(g.settle().Milliseconds())
			}
		})
	}
	all.Wait()
	b.ReportMetric(float64(joins.Load())/(groups*rounds), "ms/join")
	b.ReportMetric(float64(leaves.Load())/(groups*rounds), "ms/leave")
}

// settle runs until all have had their share for a random time, and returns the longest time that a task had no member.
func (g pausedGroup) settle() time.Duration {
	var paused [6]time.Duration
	for rest := 5*time.Second + rand.N(5*time.Second); rest > 0; {
		began, even, active := time.Now(), true, []int32{}
		var first *streamsMember
		for m, at := range g.next {
			for _, tasks := range m.active {
				active = append(active, tasks.Partitions...)
			}
			even = even && len(m.active) == 1 && len(m.active[0].Partitions) == len(paused)/len(g.next)
			if first == nil || at.Before(g.next[first]) {
				first = m
			}
		}
		wait := time.Until(g.next[first])
		if even && wait > rest {
			time.Sleep(rest)
			break
		}
		time.Sleep(wait)
		before := fields(first.active)
		interval := time.Duration(g.beat("", first).HeartbeatIntervalMillis) * time.Millisecond
		if fields(first.active) != before {
			interval = 0 // to confirm the change
		}
		g.next[first] = time.Now().Add(interval)
		for p := range paused {
			if !slices.Contains(active, int32(p)) {
				paused[p] += time.Since(began)
			}
		}
		if even {
			rest -= time.Since(began)
		}
	}
	return slices.Max(paused[:])
}
