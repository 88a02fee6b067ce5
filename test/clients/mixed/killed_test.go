//go:build e2e

package mixed

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// worker is the simplest client with at-least-once processing: it pulls, processes and commits in a loop, and ignores
// errors.
type worker struct {
	conn  *nats.Conn
	name  string
	seen  func(partition int32, offset int64, value string)
	stops chan struct{}
	ended sync.WaitGroup
	pulls atomic.Int64
}

func (h *testCluster) startWorker(name, urls string, seen func(int32, int64, string)) *worker {
	w := &worker{conn: h.connect(urls), name: name, seen: seen, stops: make(chan struct{})}
	w.ended.Go(w.work)
	h.Cleanup(w.stop)
	return w
}

func (w *worker) stop() {
	select {
	case <-w.stops:
	default:
		close(w.stops)
	}
	w.ended.Wait()
}

func (w *worker) work() {
	for {
		select {
		case <-w.stops:
			return
		default:
			w.once()
		}
	}
}

func (w *worker) once() {
	w.pulls.Add(1)
	got, _, err := tryAsk[model.Status](w.conn, protocol.GroupSubject("workers", protocol.VerbPull), model.PullRequest{
		Membership: model.Membership{Member: w.name, Topics: []string{"work"}, Reset: model.FromEarliest, SessionMillis: 3000,
			RebalanceMillis: 3000},
		Batch: 50, WaitMillis: 300,
	}, 2*time.Second)
	if err != nil {
		// For example its node is down. The next owner of the partition processes these messages again.
		time.Sleep(20 * time.Millisecond)
		return
	}
	next := map[int32]int64{}
	for _, m := range got {
		p, _ := strconv.Atoi(m.Header.Get(protocol.PartitionHeader))
		o, _ := strconv.ParseInt(m.Header.Get(protocol.OffsetHeader), 10, 64)
		w.seen(int32(p), o, string(m.Data))
		next[int32(p)] = o + 1
	}
	var done []model.Position
	for p, o := range next {
		done = append(done, model.Position{Topic: "work", Partition: p, Offset: o})
	}
	if len(done) > 0 {
		_, _, _ = tryAsk[model.OffsetsAnswer](w.conn, protocol.GroupSubject("workers", protocol.VerbCommit),
			model.CommitRequest{Member: w.name, Offsets: done}, 2*time.Second)
	}
}

// Nodes are killed one after the other while records are written, and with them the connections of group members. All
// acknowledged records are processed in order, and few of them twice.
func TestMembersLoseNothingWhenTheirNodesDie(t *testing.T) {
	long.Test(t)
	t.Parallel()
	h := newTestCluster(t, cluster.LogLevel("warn"))
	const partitions = 6
	h.topic("work", partitions, 3)
	var mu sync.Mutex
	times := map[string]int{}
	var wrong []string
	hand := func() func(int32, int64, string) {
		last := map[int32]int64{}
		return func(p int32, o int64, value string) {
			mu.Lock()
			defer mu.Unlock()
			times[value]++
			// A worker receives each partition without gaps, or again from an earlier offset.
			if before, had := last[p]; had && o > before+1 && times[value] == 1 && times[fmt.Sprintf("%d-%d", p, o-1)] == 0 {
				wrong = append(wrong, fmt.Sprintf("partition %d: %d after %d", p, o, before))
			}
			last[p] = o
		}
	}
	nodes := h.All()
	h.startWorker("one", "nats://"+nodes[0].NATS+",nats://"+nodes[1].NATS+",nats://"+nodes[2].NATS, hand())
	h.startWorker("two", "nats://"+nodes[1].NATS+",nats://"+nodes[2].NATS+",nats://"+nodes[0].NATS, hand())

	writing, end := context.WithCancel(t.Context())
	defer end()
	var acknowledged sync.Map
	var writers sync.WaitGroup
	for p := range int32(partitions) {
		writers.Go(func() {
			for n := int64(0); writing.Err() == nil; n++ {
				value := fmt.Sprintf("%d-%d", p, n)
				// The offset equals the number, because the idempotent producer writes no record twice.
				r := &kgo.Record{Topic: "work", Partition: p, Value: []byte(value)}
				if err := h.kafka.ProduceSync(context.WithoutCancel(writing), r).FirstErr(); err == nil && r.Offset == n {
					acknowledged.Store(value, true)
				}
			}
		})
	}
	for _, n := range nodes {
		h.progress(&mu, times, 300)
		n.Kill()
		h.progress(&mu, times, 300)
		n.Start()
	}
	end()
	writers.Wait()
	deadline := time.Now().Add(patience)
	missing := func() (n int, total int) {
		mu.Lock()
		defer mu.Unlock()
		acknowledged.Range(func(v, _ any) bool {
			total++
			if times[v.(string)] == 0 {
				n++
			}
			return true
		})
		return n, total
	}
	left, total := missing()
	for left > 0 && time.Now().Before(deadline) {
		time.Sleep(50 * time.Millisecond)
		left, _ = missing()
	}
	if left > 0 {
		t.Errorf("%d of %d records were not done", left, total)
	}
	mu.Lock()
	defer mu.Unlock()
	twice := 0
	for _, n := range times {
		twice += n - 1
	}
	for _, w := range wrong {
		t.Error(w)
	}
	t.Logf("%d records, %d done again", total, twice)
}

// progress waits until more records have been processed.
func (h *testCluster) progress(mu *sync.Mutex, times map[string]int, more int) {
	h.Helper()
	done := func() int { mu.Lock(); defer mu.Unlock(); return len(times) }
	from := done()
	poll.NoError(h, func() error { return poll.Want(done() >= from+more, "only %d records were done since", done()-from) })
}
