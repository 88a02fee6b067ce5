package brokersim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

// fromAll returns a fault of the links from a node to both others.
func (c *Cluster) fromAll(kind string, from int, lasts time.Duration) []Fault {
	return []Fault{{c.Now(), kind, from, from%3 + 1, lasts}, {c.Now(), kind, from, (from+1)%3 + 1, lasts}}
}

func TestLeaderStaysIfItsFollowersDoNoBetter(t *testing.T) {
	const lasts = 15 * time.Second
	for name, faults := range map[string]func(now time.Duration, leader int) []Fault{
		"bursts":               func(now time.Duration, _ int) []Fault { return []Fault{{now, "bursts", 0, 0, lasts}} },
		"overloaded followers": func(now time.Duration, leader int) []Fault { return []Fault{{now, "overload", leader, 0, lasts}} },
		"hung followers": func(now time.Duration, leader int) []Fault {
			return []Fault{{now, "freeze", leader%3 + 1, 0, lasts}, {now, "freeze", (leader+1)%3 + 1, 0, lasts}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, _ := newIdleCluster(t, 1)
			leader, want := c.Leader("orders", 0), c.epochsOf("orders")
			c.Suffer(faults(c.Now(), leader))
			c.ProduceEvery("orders", 1, 50*time.Millisecond)
			c.Run(lasts + 2*time.Second)
			if got := c.epochsOf("orders"); !slices.Equal(got, want) || c.Leader("orders", 0) != leader {
				t.Errorf("got leader %d in the epochs %v, want %d in %v", c.Leader("orders", 0), got, leader, want)
			}
			c.Check()
		})
	}
}

// longestPause writes to a partition through Kafka's API for a while, and returns the longest time without an acknowledgement.
func (c *Cluster) longestPause(partition int, during time.Duration) (longest time.Duration) {
	id, last := c.topicNamed("orders").partitions[partition], c.Now()
	for end := c.Now() + during; c.Now() < end && c.broken == nil; c.Run(probeAgain) {
		c.script("probe", c.Stream(streamProbes+uint64(c.Now())), func(s *script) {
			if s.probe(id) {
				longest, last = max(longest, c.Now()-last), c.Now()
			}
		}).background = true
	}
	return max(longest, c.Now()-last)
}

func TestPartitionTakesWritesSoonBesideItsBrokenLeader(t *testing.T) {
	long.Test(t)
	const lasts = 25 * time.Second
	for _, kind := range []string{"lag", "flap-node", "drop-large-node", "drop-entries", "isolate", "freeze", "hang", "full"} {
		for _, hasBursts := range []bool{false, true} {
			t.Run(fmt.Sprint(kind, ", bursts=", hasBursts), func(t *testing.T) {
				c := ward(t, false, nil, nil)
				if hasBursts {
					c.Suffer([]Fault{{At: c.Now(), Kind: "bursts", For: 2 * lasts}})
				}
				c.longestPause(0, 4*time.Second)
				faults := []Fault{{At: c.Now(), Kind: kind, A: c.Leader("orders", 0), For: lasts}}
				if kindOf(kind).nodes == 2 {
					faults = c.fromAll(kind, faults[0].A, lasts)
				}
				c.Suffer(faults)
				got := c.longestPause(0, lasts)
				t.Log("the longest pause:", got.Round(100*time.Millisecond))
				if got > givesWayWithin {
					t.Errorf("got no write for %v, want one within %v", got, givesWayWithin)
				}
			})
		}
	}
}

func TestLeaderWhoseMessagesAreLostGivesWayThoughPingsPass(t *testing.T) {
	c, _ := newIdleCluster(t, 1)
	for _, kind := range []string{"drop-entries", "drop-raft"} {
		c.Suffer(c.fromAll(kind, c.Leader("orders", 0), time.Minute))
	}
	if got := c.longestPause(0, 12*time.Second); got > givesWayWithin {
		t.Errorf("got no write for %v, want one within %v", got, givesWayWithin)
	}
}

// The load of a hot partition follows its leader, and so does the symptom.
func TestLeaderOfAHotPartitionDoesNotCircle(t *testing.T) {
	long.Test(t)
	c, _ := newIdleCluster(t, 1)
	c.ProduceEvery("orders", 1, 200*time.Millisecond)
	hot, moves := c.Leader("orders", 0), 0
	for range 60 {
		c.onAll(func(id int) {
			if id != hot && c.state(c.node(id), "orders", 0).Leads(c.node(id).id) {
				hot, moves = id, moves+1
			}
		})
		c.Suffer(c.fromAll("drop-entries", hot, time.Second))
		c.Run(time.Second)
	}
	if moves < 1 || moves > 2 {
		t.Errorf("got %d new leaders in a minute, want 1 or 2: each node has one try", moves)
	}
}
