package txn

import (
	"slices"
	"time"
)

const (
	// maxEnded is the number of timed out transactions that are aborted at a time, and of expired ids that are removed.
	// The remaining ones follow after a moment, so that other requests are not held up.
	maxEnded = 1000
	// momentAfter is that moment.
	momentAfter = 10 * time.Millisecond
	// imageInterval is how often a newer image is looked for while requests wait for one.
	imageInterval = 10 * time.Millisecond
)

// FinishLoading implements statelog.Core. Markers of ending transactions are sent again, as nobody knows which were
// written.
func (c *core) FinishLoading(now time.Time) {
	c.now = now
	c.deadline = c.now
	c.nextAbort, c.nextExpiry = c.now.Add(c.settings.abortInterval), c.now.Add(c.settings.expiryInterval)
	unfinished := c.sorted(func(t *transaction) bool { return t.status == ongoing || t.status.ending() })
	slices.SortStableFunc(unfinished, func(a, b *transaction) int { return a.started.Compare(b.started) })
	for _, t := range unfinished {
		c.trackOpen(t)
		t.events.add(event{at: c.now, kind: takenOver, count: int(c.epoch)})
		c.identifyTopics(t)
		t.abortAt = c.now.Add(min(max(t.started.Add(t.timeout).Sub(milliseconds(c.now)), 0), t.timeout))
		if t.status.ending() {
			c.requestMarkers(t)
		}
	}
}

// Tick implements statelog.Core.
func (c *core) Tick(now time.Time) {
	c.now, c.deadline = now, never
	c.Merge() // before a transaction times out
	c.expireHold()
	c.refuseLate()
	c.repeatLost()
	if !c.now.Before(c.nextAbort) {
		c.nextAbort = c.now.Add(c.abortTimedOut())
	}
	if !c.now.Before(c.nextExpiry) {
		c.nextExpiry = c.now.Add(c.removeExpired())
	}
	c.wakeAt(c.nextAbort)
	c.wakeAt(c.nextExpiry)
	if c.forTopics.waits() {
		c.wakeAt(c.now.Add(imageInterval))
	}
}

// NextDeadline implements statelog.Core.
func (c *core) NextDeadline() time.Time { return c.deadline }

// abortTimedOut aborts transactions that are open for too long, and returns when to look again. Their producers are
// fenced by a new epoch.
func (c *core) abortTimedOut() time.Duration {
	late := c.sorted(func(t *transaction) bool { return t.status == ongoing && t.abortAt.Before(c.now) })
	for i, t := range late {
		if i == maxEnded {
			return momentAfter
		}
		c.end(t, ending{version: versionOfCoordinator, reason: timedOut}) // without a producer id, the next look tries again
	}
	return c.settings.abortInterval
}

// removeExpired removes transactional ids that were not used for transactional.id.expiration.ms, and returns when to
// look again.
func (c *core) removeExpired() time.Duration {
	if c.expirySuspended {
		return c.settings.expiryInterval
	}
	old := c.sorted(func(t *transaction) bool {
		return t.status != ongoing && !t.status.ending() && !t.updated.Add(c.settings.expiration).After(c.now)
	})
	for i, t := range old {
		if i == maxEnded {
			return momentAfter
		}
		delete(c.transactions, t.id)
		c.write(tombstone(t.id))
	}
	return c.settings.expiryInterval
}
