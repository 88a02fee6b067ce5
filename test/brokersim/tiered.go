package brokersim

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

const (
	garbageGrace    = 2 * time.Second
	tieredRetention = 5 * time.Second
	// tieredTopic has that retention. singleTopic has one replica, and may lose records.
	tieredTopic, singleTopic = "tiered", "single"
)

// tieredWorks give a plan a bucket, and real files.
var tieredWorks = []work{
	{tieredTopic, 25, "", func(c *Cluster) {
		c.createTiered(tieredTopic, min(2, c.knobs.partitions), true)
		c.ProduceEvery(tieredTopic, min(2, c.knobs.partitions), 200*time.Millisecond)
	}},
	{"tiered-transfers", 30, tieredTopic, func(c *Cluster) {
		c.transacts()
		c.createTiered("ledger", 2, false)
		c.transferIn("ledger", 1)
	}},
	{"forks", 40, tieredTopic, func(c *Cluster) { c.script("forks", c.Stream(streamBucket+1), forkAndDelete) }},
	{"history", 60, tieredTopic, func(c *Cluster) {
		c.script("history", c.Stream(streamBucket+2), func(s *script) {
			for ; !c.healed && len(c.histories) > 0; s.pause(time.Second) {
				c.histories[s.random.IntN(len(c.histories))].read(s)
			}
		})
	}},
	{singleTopic, 20, tieredTopic, func(c *Cluster) { c.createUnwatched(singleTopic, tieredConfigs(false), scribblePause) }},
}

const scribblePause = 400 * time.Millisecond

// createUnwatched creates a topic with one replica, and scribbles in it.
func (c *Cluster) createUnwatched(name string, overrides map[string]string, pause time.Duration) {
	c.createTopic(name, 1, 1, overrides)
	if t := c.topicNamed(name); t != nil {
		delete(c.watched, t.partitions[0])
		for _, views := range c.checks.seen {
			delete(views, t.partitions[0])
		}
		c.scribble(t.partitions[0], pause)
	}
}

// useBucket is called before the nodes start. A cluster beside another one is its copy.
func (c *Cluster) useBucket() error {
	c.knobs.files = true
	c.static[configs.GarbageGrace] = fmt.Sprint(garbageGrace.Milliseconds())
	c.static["log.retention.check.interval.ms"] = "500"
	if c.o.points {
		c.usePoints()
	}
	if c.o.beside == nil {
		c.bucket = newBucket(c)
		c.script("operator", c.bucket.random, c.bucket.operate).background = true
		return nil
	}
	c.bucket = c.o.beside.bucket
	for i, n := range c.nodes {
		if err := n.inherit(c.o.beside.nodes[i]); err != nil {
			return err
		}
	}
	return nil
}

func tieredConfigs(expires bool) map[string]string {
	all := map[string]string{"remote.storage.enable": "true", "segment.ms": "700", "local.retention.ms": "500", "retention.ms": "-1",
		"message.id.window.ms": "0"}
	if expires {
		all["retention.ms"] = fmt.Sprint(tieredRetention.Milliseconds())
	}
	return all
}

func (c *Cluster) createTiered(name string, partitions int, expires bool) {
	c.createTopic(name, partitions, min(3, len(c.nodes)), tieredConfigs(expires))
	if t := c.topicNamed(name); t != nil {
		for _, id := range t.partitions {
			c.histories = append(c.histories, history{id, id, math.MaxInt64, expires})
		}
	}
}

// scribble writes records that no checker knows, until the faults end.
func (c *Cluster) scribble(id msg.TopicPartition, pause time.Duration) {
	if c.healed || c.bucket.check.dropped[id.Topic] {
		return
	}
	if n, _ := c.serverOf(id); n != nil {
		p, _ := n.partition(id)
		b := record.BuildTimed([]record.Record{{Timestamp: c.clock.Now().UnixMilli(), Value: []byte("scribble")}})
		_ = p.Post(&msg.Append{Batches: []record.Batch{b}, Acks: -1, LeaderEpoch: -1, Sink: ignored{}}) // it may be lost
	}
	c.clock.AfterFunc(pause, func() { c.scribble(id, pause) })
}

type ignored struct{}

func (ignored) Appended(*msg.Append) {}

// suspending are the faults after which deletion may be suspended.
var suspending = []string{"copy", "later-term", "roll-back", "bucket-drops", "bucket-hides", "old-disk", "wipe", "rot"}

// operate is an operator who adopts the store once the copy is gone. After a rollback, that waits until the faults end.
func (b *bucket) operate(s *script) {
	for c := b.cluster; ; s.sleep(500 * time.Millisecond) {
		state := c.nodes[s.random.IntN(len(c.nodes))].inside.Image().Collector()
		if state.Suspended == "" || b.copyRuns() || b.check.onlyCopies != nil && !c.healed {
			continue
		}
		if !c.knobs.caching && !slices.ContainsFunc(suspending, func(kind string) bool { return c.suffered[kind] > 0 }) {
			c.violated("garbage", "deletion is suspended without a cause: %s", state.Suspended)
		}
		s.trace("adopts the store, as %s", state.Suspended)
		c.sometimes(storeAdopted)
		b.check.onlyCopies = nil
		c.ask(&msg.AlterCollector{State: state.Adopted()}, func(error) {})
	}
}

// verifyTiered reads everything after the faults, and again when all records are uploaded and all garbage is deleted.
func (c *Cluster) verifyTiered() {
	c.bucket.endCopy()
	var checker, awaited string
	readAll := func(s *script) {
		for _, h := range slices.Clone(c.histories) {
			checker, awaited = "history", fmt.Sprintf("partition %s can't be read", h.id)
			for !c.bucket.check.dropped[h.id.Topic] && !h.read(s) {
				s.sleep(100 * time.Millisecond)
			}
		}
	}
	audit := c.script("audit", c.bucket.random, func(s *script) {
		if c.o.points {
			checker, awaited = "restore points", "no point is taken"
			c.endPoints(s)
			c.bucket.points.checkTransactions()
		}
		readAll(s)
		for checker, awaited = c.unsettled(); checker != ""; checker, awaited = c.unsettled() {
			s.sleep(100 * time.Millisecond)
		}
		readAll(s)
	})
	for late := c.Now() + 2*healsWithin; !audit.done && c.broken == nil; c.Run(100 * time.Millisecond) {
		if c.Now() >= late {
			c.violated(checker, "%v after the last fault: %s", 2*healsWithin, awaited)
		}
	}
}

// unsettled describes what has yet to be uploaded, to expire or to be deleted.
func (c *Cluster) unsettled() (checker, what string) {
	for _, h := range c.histories {
		_, s := c.serverOf(h.id)
		switch {
		case s == nil || s.Tier == nil:
			return "uploads", fmt.Sprintf("partition %s has no leader that tiers it", h.id)
		case max(s.LogStart, s.Tier.Remote.End) < s.HighWatermark:
			return "uploads", fmt.Sprintf("partition %s ends at %d, and has %+v", h.id, s.HighWatermark, *s.Tier)
		case h.expires && s.Tier.Remote.Exists() && c.clockFaults() < 2:
			return "garbage", fmt.Sprintf("partition %s keeps expired objects: log start %d, %+v", h.id, s.LogStart, *s.Tier)
		}
	}
	// The collector deletes nothing while any partition can't report its objects.
	if key := c.bucket.check.remains(); key != "" && !slices.ContainsFunc(c.sacrificed, c.lostMajority) {
		return "garbage", "the bucket still has " + key
	}
	return "", ""
}
