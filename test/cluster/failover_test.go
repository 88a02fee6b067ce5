package cluster

import (
	"context"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/long"
)

// pulse produces one record after the other to a partition, and records the times of the acknowledgements.
type pulse struct {
	mu   sync.Mutex
	acks []time.Time
}

func (p *pulse) beat(ctx context.Context, t testing.TB, bootstrap []string, topic string, partition int32) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	if err != nil {
		t.Error(err)
		return
	}
	defer cl.Close()
	for ctx.Err() == nil {
		if cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: []byte("beat")}).FirstErr() == nil {
			p.mu.Lock()
			p.acks = append(p.acks, time.Now())
			p.mu.Unlock()
			time.Sleep(2 * time.Millisecond) // a pulse, not a load
		}
	}
}

// after waits for an acknowledgement after the given time.
func (p *pulse) after(at time.Time, within time.Duration) bool {
	for until := time.Now().Add(within); time.Now().Before(until); time.Sleep(5 * time.Millisecond) {
		p.mu.Lock()
		n := len(p.acks)
		later := n > 0 && p.acks[n-1].After(at)
		p.mu.Unlock()
		if later {
			return true
		}
	}
	return false
}

// failovers returns how often each kind of failover is repeated. TROUPE_FAILOVERS overrides it.
func failovers() int {
	if n, err := strconv.Atoi(os.Getenv("TROUPE_FAILOVERS")); err == nil {
		return n
	}
	return 3
}

// TestFailover ends a partition's leader, by SIGKILL and cleanly, and takes the time to the next acknowledged record,
// without the time that other work on the machine took from it.
func TestFailover(t *testing.T) {
	long.Test(t)
	for _, c := range []struct {
		name string
		end  func(n *Node) error
		// median is what is promised on a machine that has nothing else to do, with room for one that does; most is for every one.
		median, most time.Duration
	}{
		{"killed", func(n *Node) error { n.Kill(); return nil }, time.Second, 2500 * time.Millisecond},
		{"stopped", (*Node).Stop, 100 * time.Millisecond, 500 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			gaps, usual := failover(t, c.end)
			slices.Sort(gaps)
			t.Logf("a leader is %s: median %s, worst %s of %d; an acknowledgement usually takes %s",
				c.name, gaps[len(gaps)/2].Round(time.Millisecond), gaps[len(gaps)-1].Round(time.Millisecond), len(gaps),
				usual.Round(time.Millisecond))
			// Votes, the new leader's first entry and the next record wait for the disks, one after the other.
			disks := 4 * usual
			if median := gaps[len(gaps)/2]; median > c.median+disks {
				t.Errorf("the median is %s, want at most %s", median, c.median+disks)
			}
			if worst := gaps[len(gaps)-1]; worst > c.most+disks {
				t.Errorf("the worst took %s, want at most %s", worst, c.most+disks)
			}
		})
	}
}

func failover(t *testing.T, end func(*Node) error) (gaps []time.Duration, usual time.Duration) {
	t.Helper()
	c := Start(t, Direct())
	adm := admin(t, c)
	if _, err := adm.CreateTopic(t.Context(), 1, 3, nil, "pulse"); err != nil {
		t.Fatal(err)
	}
	p := &pulse{}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.beat(ctx, t, c.Bootstrap(), "pulse", 0)
	}()
	defer func() {
		stop()
		<-done
	}()
	machine := watchStalls(ctx, t)
	for range failovers() {
		time.Sleep(time.Second) // all are in sync and at rest again
		leader := adm.leaderOf(t, "pulse", 0)
		begun := time.Now()
		if err := end(c.Node(leader)); err != nil {
			t.Fatal(err)
		}
		if !p.after(time.Now(), 20*time.Second) {
			t.Fatal("nothing is acknowledged any more")
		}
		gaps = append(gaps, machine.without(p.longestSince(begun)))
		c.Node(leader).Start()
	}
	return gaps, p.usual()
}

// usual returns the median time between two acknowledgements.
func (p *pulse) usual() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []time.Duration
	for i := 1; i < len(p.acks); i++ {
		all = append(all, p.acks[i].Sub(p.acks[i-1]))
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// longestSince returns the longest time between two acknowledgements from a moment on.
func (p *pulse) longestSince(at time.Time) (longest interval) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := at
	for _, ack := range p.acks {
		if !ack.After(at) {
			continue
		}
		if gap := (interval{last, ack}); gap.length() > longest.length() {
			longest = gap
		}
		last = ack
	}
	return longest
}
