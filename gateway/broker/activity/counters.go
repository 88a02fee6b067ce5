package activity

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Count names something that is counted. Reports carry counts by position, so new ones are added at the end.
type Count int

// What is counted for a client. Times are in nanoseconds.
const (
	Requests Count = iota
	Errors
	BytesIn
	BytesOut
	// Records were produced, in Batches.
	Records
	Batches
	// Connections were opened. SingleUses are connections that were closed soon, after exactly one record.
	Connections
	SingleUses
	// Producers have requested a producer id.
	Producers
	// Commits are requests to commit offsets. SingleCommits have advanced by exactly one record.
	Commits
	SingleCommits
	QuotaTime
	// SlowRequests and the times after it are counted for the node, which also has a QuotaTime.
	SlowRequests
	QueueTime
	DiskTime
	ReplicationTime
	// Kinds is the number of counts.
	Kinds
)

// Counts has a value for each Count.
type Counts [Kinds]int64

// Counters count for one client. Their methods can be called from any goroutine.
type Counters struct {
	of   *measurement
	live [Kinds]atomic.Int64
	// targets find the partitions that get most of the client's records, in constant memory. Each holds a majority vote (Boyer and
	// Moore) among the partitions that map to it: the candidate's Target in the upper half, and its lead in the lower.
	targets [8]atomic.Uint64
	// pausedUntil is the end of the client's last pause for a quota, in nanoseconds since 1970.
	pausedUntil atomic.Int64
	// owner is the client that subscribes to an inbox, if it is connected to this node.
	owner   atomic.Pointer[Client]
	claimed atomic.Bool // since the last sample
	// removed tells those who have kept the counters to look them up again.
	removed atomic.Bool

	// Guarded by the Monitor's mu.
	window      [Window]Counts
	lastTargets [8]uint64
	idle        int // samples in a row without a count
}

// Add adds n to a count.
func (c *Counters) Add(what Count, n int) {
	if c != nil {
		c.live[what].Add(int64(n))
	}
}

func (c *Counters) addTime(what Count, d time.Duration) { c.live[what].Add(int64(d)) }

// Target is a hash of a partition that all nodes agree on.
type Target uint32

// TargetOf returns the Target of a partition. Those of a topic are consecutive, so they spread evenly over the votes.
func TargetOf(p msg.TopicPartition) Target {
	return Target(binary.LittleEndian.Uint32(p.Topic[:])^binary.LittleEndian.Uint32(p.Topic[12:])) + Target(p.Partition)
}

// Produced counts records for a partition.
func (c *Counters) Produced(to msg.TopicPartition, batches, records int) {
	if c == nil {
		return
	}
	c.Add(Batches, batches)
	c.Add(Records, records)
	target, n := uint64(TargetOf(to)), uint32(records)
	vote := &c.targets[target%uint64(len(c.targets))]
	old := vote.Load()
	candidate, lead := old>>32, uint32(old)
	switch {
	case candidate == target:
		lead += n
	case lead >= n:
		lead -= n
	default:
		candidate, lead = target, n-lead
	}
	vote.CompareAndSwap(old, candidate<<32|uint64(lead)) // an estimate, so a lost vote does no harm
}

// Throttled counts that a quota makes the client pause. Pauses that overlap count once.
func (c *Counters) Throttled(now time.Time, pause time.Duration) {
	if c == nil || pause <= 0 {
		return
	}
	until := now.Add(pause).UnixNano()
	for old := c.pausedUntil.Load(); old < until; old = c.pausedUntil.Load() {
		if c.pausedUntil.CompareAndSwap(old, until) {
			c.addTime(QuotaTime, min(pause, time.Duration(until-old)))
			break
		}
	}
	if pause >= Slow {
		c.of.node.Add(SlowRequests, 1)
		c.of.node.addTime(QuotaTime, pause)
	}
}

// sample moves the counts into the window.
func (c *Counters) sample() {
	var latest Counts
	for i := range latest {
		latest[i] = c.live[i].Swap(0)
	}
	if ahead := latest[QuotaTime] - int64(time.Second); ahead > 0 && c.pausedUntil.Load() != 0 {
		// A client stays listed as throttled for as long as its pause lasts.
		latest[QuotaTime] -= ahead
		c.live[QuotaTime].Add(ahead)
	}
	push(&c.window, latest)
	if latest[Records] > 0 {
		for i := range c.targets {
			c.lastTargets[i] = c.targets[i].Swap(0)
		}
	}
	c.idle++
	if c.claimed.Swap(false) || latest != (Counts{}) {
		c.idle = 0
	}
}
