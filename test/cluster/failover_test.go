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

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// pulse produces one record after the other to a partition, and records the times of the acknowledgements.
type pulse struct {
	mu   sync.Mutex
	acks []time.Time
	// waits are the times from a record to its acknowledgement.
	waits []time.Duration
}

func (p *pulse) beat(ctx context.Context, t testing.TB, bootstrap []string, topic string, partition int32) {
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	if err != nil {
		t.Error(err)
		return
	}
	defer cl.Close()
	for ctx.Err() == nil {
		sent := time.Now()
		if cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: []byte("beat")}).FirstErr() == nil {
			p.mu.Lock()
			p.acks, p.waits = append(p.acks, time.Now()), append(p.waits, time.Since(sent))
			p.mu.Unlock()
			time.Sleep(2 * time.Millisecond) // a pulse, not a load
		}
	}
}

// after waits for an acknowledgement after the given time.
func (p *pulse) after(at time.Time) bool {
	for until := time.Now().Add(hangAfter); time.Now().Before(until); time.Sleep(5 * time.Millisecond) {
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
	return 2
}

// TestFailover ends a partition's leader, by SIGKILL and cleanly, and waits for the next acknowledged record. It logs how
// long that takes; TestWritesResumeSoonAfterFailover in test/brokersim bounds it.
func TestFailover(t *testing.T) {
	long.Test(t)
	t.Parallel()
	kill := func(n *Node) error { n.Kill(); return nil }
	for name, tt := range map[string]struct {
		end       func(*Node) error
		roundTrip time.Duration
	}{"killed": {kill, 0}, "stopped": {(*Node).Stop, 0}, "killed far away": {kill, long.RoundTrip(100 * time.Millisecond)}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gaps := failover(t, tt.end, tt.roundTrip)
			slices.Sort(gaps)
			t.Logf("a leader is %s: median %s, worst %s of %d", name, gaps[len(gaps)/2].Round(time.Millisecond),
				gaps[len(gaps)-1].Round(time.Millisecond), len(gaps))
		})
	}
}

// A node that stops cleanly transfers its leaderships before it closes its listeners, so that producers neither wait for
// an election nor have to look for the new leader.
func TestStoppingLeaderNamesItsSuccessor(t *testing.T) {
	t.Parallel()
	c := Start(t, Room(0))
	adm := admin(t, c)
	all := startWriters(t, c, "orders", 1)
	for range maxAttempts {
		var leader msg.NodeID
		poll.Until(t, "all replicas are in sync, and the leader acknowledges records", func() bool {
			leader = adm.leaderOf(t, "orders", 0)
			return adm.isReplicated(t, "orders", 3) && all.ledBy(leader)
		})
		all.takeRejections()
		if err := c.Node(leader).Stop(); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "another node acknowledges records", func() bool { return !all.ledBy(leader) })
		if redirectedBy, _ := all.takeRejections(); slices.Contains(redirectedBy, leader) {
			return
		}
		c.Node(leader).Start()
	}
	t.Errorf("got no rejection that names the new leader from any of %d stopping leaders, want one", maxAttempts)
}

func failover(t *testing.T, end func(*Node) error, roundTrip time.Duration) (gaps []time.Duration) {
	t.Helper()
	var c *Cluster
	if roundTrip == 0 {
		c = Start(t, Direct())
	} else {
		began := time.Now()
		c = Start(t, RoundTrip(roundTrip))
		t.Logf("founded in %s", time.Since(began).Round(time.Millisecond))
	}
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
		if slices.Sort(p.waits); len(p.waits) > 0 {
			t.Logf("acknowledged after %s in the median of %d", p.waits[len(p.waits)/2].Round(100*time.Microsecond), len(p.waits))
		}
	}()
	for range failovers() {
		poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, "pulse", 3) })
		if !p.after(time.Now()) {
			t.Fatal("nothing is acknowledged although all nodes run")
		}
		leader := adm.leaderOf(t, "pulse", 0)
		begun := time.Now()
		if err := end(c.Node(leader)); err != nil {
			t.Fatal(err)
		}
		if !p.after(time.Now()) {
			t.Fatal("nothing is acknowledged any more")
		}
		gaps = append(gaps, p.longestSince(begun))
		c.Node(leader).Start()
	}
	return gaps
}

// longestSince returns the longest time between two acknowledgements from a moment on.
func (p *pulse) longestSince(at time.Time) (longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := at
	for _, ack := range p.acks {
		if !ack.After(at) {
			continue
		}
		longest, last = max(longest, ack.Sub(last)), ack
	}
	return longest
}
