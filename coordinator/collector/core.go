package collector

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// core decides what the collector does next. For garbage it only ever subtracts times, so the time of day has no effect.
type core struct {
	newToken func() string
	grace    time.Duration
	// state is the one that this collector has last written or taken over.
	state msg.CollectorState
	claim claim
	// puts counts the PUTs of a node that is alone in its cluster. Otherwise it does not change.
	puts  int64
	round *round // nil between rounds
	// garbage is the result of the last round, which ended at markedAt. doomed are the keys of it that are being deleted.
	garbage  *listing
	markedAt time.Time
	doomed   []string
	// overdue is the id of the last point that this round would have expired, had its collector not been new.
	overdue  string
	handover handover
	// failedAt is when a step last failed, and abandonedAt when a round last ended without a result.
	failedAt, abandonedAt time.Time
	// activeSince is when this node last became the controller. It is zero on other nodes.
	activeSince time.Time
	stats       Stats

	schedule schedule
	taking   *taking // nil between attempts
	// stalled is set if a step has failed, and no round has advanced since. A point does not wait for the round then.
	stalled bool
	// entries has each partition's latest upload, also from attempts that failed. Another collector's mark voids them.
	entries map[msg.TopicPartition]msg.PointPartition
	// lost has the time of each partition's latest object of a point that the latest round has found missing so far. lostBefore is
	// that of the last round that has read all points, which may have been another collector's.
	lost, lostBefore map[msg.TopicPartition]int64
	// declared is the id of the point that this collector has declared last.
	declared string
}

// Stats are the metrics of a node's collector.
type Stats struct {
	// Deleted counts objects, and Failures the steps that have failed.
	Deleted, Failures int64
	// PointFailures counts the failed attempts to take a restore point.
	PointFailures int64
	// PointLosses counts, in each round, the partitions of which an object of a restore point is missing. A lost root counts as one.
	PointLosses int64
	// PointsCorrupt is set if the last round of this controller has counted any.
	PointsCorrupt bool
	// Garbage is the number of objects that await deletion, and Overdue how long the end of a round has been due. Both are 0 unless
	// the node is the controller.
	Garbage int
	Overdue time.Duration
}

// retryPause is the time after a failure in which nothing is tried.
func (c *core) retryPause() time.Duration { return min(c.grace/16, 10*time.Second) }

// next returns the step that is due, or nil. A step that has failed changes nothing, so it is returned again.
func (c *core) next(now time.Time, image *metadata.Image) *step {
	if c.activeSince.IsZero() {
		c.activeSince = now
	}
	c.follow(image.Collector(), now)
	if now.Sub(c.failedAt) < c.retryPause() {
		return nil
	}
	if s := c.nextOfClaim(now); s != nil {
		return s
	}
	if s := c.nextOfHandover(); s != nil {
		return s
	}
	switch {
	case c.state.Declaring.ID != "":
		return c.declarePoint(now)
	case c.taking != nil:
		return c.nextOfPoint(now, image)
	case c.pointIsDue(now, image):
		c.beginPoint()
		return c.nextOfPoint(now, image)
	}
	c.stalled = false
	switch {
	case c.state.Suspended != "":
		return nil
	case len(c.doomed) > 0:
		return c.sweep()
	case c.round != nil:
		return c.nextOfRound(image)
	case now.Sub(c.abandonedAt) < c.grace/abandonedPauses:
		return nil
	case now.Sub(c.markedAt) >= c.grace:
		return c.beginRound(now)
	}
	return nil
}

// follow takes over what another collector, the controller or an operator has changed.
func (c *core) follow(state msg.CollectorState, now time.Time) {
	if state.Version == c.state.Version {
		return
	}
	if state.Adoptions != c.state.Adoptions {
		c.forgetRound()
	}
	if n := len(state.Claims); n > 0 && !slices.Contains(c.state.Claims, state.Claims[n-1]) {
		c.inherit(state.Claims[n-1], now)
	}
	if state.Marks != c.state.Marks || state.Point != c.state.Point || state.Declaring.ID != "" {
		c.taking, c.entries = nil, nil
	}
	c.state, c.claim, c.round = state, claim{}, nil
}

// forgetRound discards the result of the last round, so that the next one is due, and deletes nothing.
func (c *core) forgetRound() {
	c.garbage, c.doomed, c.markedAt, c.stats.Garbage = nil, nil, time.Time{}, 0
	c.overdue, c.handover = "", handover{}
}

// standBy notes that another node is the controller.
func (c *core) standBy() { c.activeSince, c.round, c.taking = time.Time{}, nil, nil }

// finish takes the result of a step's effect, and returns why the step has failed.
func (c *core) finish(s *step, err error, now time.Time) error {
	if err == nil {
		err = s.then(now)
	}
	if err == nil {
		return nil
	}
	if c.taking != nil && c.taking.step == s {
		c.taking.fail(err)
		return nil
	}
	if c.schedule.wanted != 0 && (c.round == nil || c.state.Declaring.ID != "") { // a claim or a declaration holds up the point
		c.notePointFailure(err)
	}
	c.failedAt, c.stalled = now, true
	c.stats.Failures++
	if c.round != nil && now.Sub(c.round.began) >= c.grace {
		c.round = nil // a manifest that can't be read may be out of use by now
	}
	return err
}

// change returns the step that commits a state.
func (c *core) change(to commit, then func()) *step {
	return &step{to, func(time.Time) error {
		c.state = to.state
		c.state.Version++
		then()
		return nil
	}}
}

func (c *core) suspend(reason string) *step {
	state := c.state
	state.Suspended = reason
	return c.change(commit{state: state}, func() { c.round = nil })
}

// sweep deletes some objects. Those that fail are left to the next round, so that a locked object does not hold up the others.
func (c *core) sweep() *step {
	keys := c.doomed[:min(len(c.doomed), requestsAtOnce)]
	c.doomed = c.doomed[len(keys):]
	return &step{remove{keys}, func(time.Time) error {
		c.stats.Deleted += int64(len(keys))
		c.stats.Garbage -= len(keys)
		return nil
	}}
}

func (c *core) statsAt(now time.Time) Stats {
	s := c.stats
	if c.activeSince.IsZero() {
		s.Garbage, s.PointsCorrupt = 0, false
	} else if c.state.Suspended == "" {
		s.Overdue = max(0, min(now.Sub(c.activeSince), now.Sub(c.markedAt)-c.grace))
	}
	return s
}
