package cluster

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// It logs the rate; TestRefillUsesTheBandwidthOfDistantLinks in test/brokersim bounds it.
func TestWipedNodeIsRefilledFromAfar(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const topic, partitions, linkMiB = "orders", 12, 40
	mib, _ := strconv.Atoi(os.Getenv("TROUPE_REFILL_MIB"))
	mib = max(mib, 8*partitions) // a segment has at least 1 MiB
	c := Start(t, Room(0))
	adm := admin(t, c)
	segment := strconv.Itoa(mib << 20 / partitions / 8) // with few files, a replica gets entries instead
	if _, err := adm.CreateTopic(t.Context(), partitions, 3, map[string]*string{"segment.bytes": &segment}, topic); err != nil {
		t.Fatal(err)
	}
	adm.leaderOf(t, topic, 0)
	fill(t, c, topic, mib)
	wiped := c.Node(3)
	wiped.Kill()
	wiped.Wipe()
	spread(c, long.RoundTrip(100*time.Millisecond))
	c.LimitBandwidth(1, 3, linkMiB<<20)
	c.LimitBandwidth(2, 3, linkMiB<<20)
	wiped.Start()
	began, led := time.Now(), map[msg.NodeID]int{}
	for p := range int32(partitions) {
		led[adm.leaderOf(t, topic, p)]++
	}
	poll.Within(t, 10*time.Minute, func() error {
		dirs, err := adm.DescribeBrokerLogDirs(t.Context(), wiped.ID, nil)
		return poll.Want(err == nil && dirs.Size() >= int64(mib)<<20,
			"the wiped node has %d bytes (%v), want %d MiB", dirs.Size(), err, mib)
	})
	took := time.Since(began).Seconds()
	rate, most := float64(mib)/took, max(led[1], led[2])
	t.Logf("%d MiB in %.1f s: %.0f MiB/s; the node that leads %d of %d partitions sent %.0f MiB/s over a link of %d", mib, took, rate,
		most, partitions, rate*float64(most)/partitions, linkMiB)
	poll.Until(t, "every partition has three replicas in sync", func() bool { return adm.isReplicated(t, topic, 3) })
}

// spread puts a round trip between all nodes.
func spread(c *Cluster, roundTrip time.Duration) {
	for _, a := range c.All() {
		for _, b := range c.All() {
			if a != b {
				c.Delay(a.ID, b.ID, roundTrip/2, 0)
			}
		}
	}
}
