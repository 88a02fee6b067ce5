package nodehealth

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

const (
	// sampleLifetime is how long a node's time counts after its last response, so that its restart suspends nothing.
	sampleLifetime = time.Minute
	// longestTrip is the longest round trip whose response tells the time.
	longestTrip = 4 * time.Second
)

// clocks is the node's clock. It shows the machine's time, unless that is far from the last time on which a majority has agreed. Then it
// continues that time by the monotonic clock. So a jump has no effect even before the next comparison, and a node with a wrong clock
// stamps no records, offsets or files with times that others would take for old.
//
// Now and trusted are safe for concurrent use. The rest needs Monitor.mu.
type clocks struct {
	clock.Clock
	tolerance time.Duration
	verdict   atomic.Pointer[verdict]

	samples map[msg.NodeID]sample
	// last is the machine's time at the last call of noticeJump.
	last time.Time
}

// verdict is the result of a comparison. It is immutable.
type verdict struct {
	// trusted means that the machine's clock is near the majority's, and wrong that a majority agrees on another time.
	trusted, wrong bool
	// anchor is the last time of day of a majority, with this machine's monotonic reading. It is zero if there was none.
	anchor time.Time
	// ahead is how far the machine's clock is ahead of the median of all.
	ahead time.Duration
}

// sample is another node's time of day at a time of this machine.
type sample struct{ wall, at time.Time }

// Now implements clock.Clock.
func (c *clocks) Now() time.Time {
	now := c.Clock.Now()
	if anchor := c.verdict.Load().anchor; c.departs(now, anchor) {
		return anchor.Add(now.Sub(anchor))
	}
	return now
}

func (c *clocks) trusted() bool {
	v := c.verdict.Load()
	return v.trusted && !c.departs(c.Clock.Now(), v.anchor)
}

// departs reports whether the time of day of now is far from what follows from an earlier one, if there is one.
func (c *clocks) departs(now, from time.Time) bool {
	return !from.IsZero() && gained(now, from).Abs() > c.tolerance
}

// gained returns by how much more the time of day has advanced than the monotonic clock.
func gained(now, from time.Time) time.Duration {
	return time.Duration(now.UnixNano()-from.UnixNano()) - now.Sub(from)
}

// noticeJump drops the samples if the time of day has jumped. The others may have been set as well, or
// this machine was suspended, which stops its monotonic clock.
func (c *clocks) noticeJump(now time.Time) {
	if c.departs(now, c.last) {
		clear(c.samples)
	}
	c.last = now
}

// compare judges the machine's clock by those of all other nodes of the cluster.
func (c *clocks) compare(others []msg.NodeID, now time.Time) {
	if len(others) == 0 {
		c.verdict.Store(&verdict{trusted: true})
		return
	}
	offsets, near, majority := []time.Duration{0}, 1, (len(others)+1)/2+1
	for _, node := range others {
		if s, ok := c.samples[node]; ok && now.Sub(s.at) < sampleLifetime {
			offset := s.wall.Add(now.Sub(s.at)).Sub(now)
			offsets = append(offsets, offset)
			if offset.Abs() <= c.tolerance {
				near++
			}
		}
	}
	slices.Sort(offsets)
	median := offsets[len(offsets)/2] // every majority that agrees includes it
	v := &verdict{anchor: c.verdict.Load().anchor, ahead: -median}
	switch {
	case near >= majority:
		v.trusted, v.anchor = true, now
	case c.agree(offsets, majority):
		v.wrong = true
		// The time must not go back and forth with the delays of responses.
		if right := clock.Shift(now, int64(median.Round(time.Second)/time.Second)); v.anchor.IsZero() ||
			gained(right, v.anchor).Abs() > longestTrip {
			v.anchor = right
		}
	}
	c.verdict.Store(v)
}

// agree reports whether n of the sorted offsets are near each other.
func (c *clocks) agree(offsets []time.Duration, n int) bool {
	for i := n - 1; i < len(offsets); i++ {
		if (offsets[i] - offsets[i-n+1]).Abs() <= c.tolerance {
			return true
		}
	}
	return false
}

// KnowsTime reports whether a majority of the nodes is known to agree on the time, with or without this machine.
func (m *Monitor) KnowsTime() bool {
	v := m.clocks.verdict.Load()
	return v.trusted || v.wrong
}

// awaitsFirstTimes reports whether a node has had no chance yet to tell its time, as at every start. That is no fault.
func (m *Monitor) awaitsFirstTimes(now time.Time) bool {
	unheard := func(node msg.NodeID) bool { return m.clocks.samples[node].at.IsZero() }
	return !m.hasCluster || now.Sub(m.othersSince) < longestTrip && slices.ContainsFunc(m.others, unheard)
}
