package collector

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/remote"
)

const (
	// The pause after a failed attempt doubles between these, since each attempt may hold commits. An operator waits only for the first.
	firstPointBackoff = 2 * time.Second
	lastPointBackoff  = 5 * time.Minute
	// collectorsTurn is how long a round may delay the next point after an attempt, so that slow points don't starve it.
	collectorsTurn = time.Minute
)

// schedule decides when restore points are taken and expire. Unlike the rest of the core, it needs the time of day.
type schedule struct {
	configs.PointSchedule
	trustsClock bool
	// wanted is the time from which on an operator wants a point, in milliseconds, or 0.
	wanted int64
	// endedAt is when the last attempt ended. backoff is 0 if it succeeded.
	endedAt time.Time
	backoff time.Duration
	// failure is the reason of the last attempt that failed.
	failure string
}

// checkTakesPoints returns why the cluster takes no points.
func checkTakesPoints(image *metadata.Image) error {
	if from := image.Collector().RestoredFrom; from != "" {
		return msg.Errorf(kerr.InvalidRequest, "this cluster was restored from point %s, and takes no points while the store may belong "+
			"to the original: stop that for good, and run `troupe storage adopt`", from)
	}
	return nil
}

// request handles TakePoint on the controller.
func (c *core) request(q *msg.TakePoint, now time.Time, image *metadata.Image) error {
	if err := checkTakesPoints(image); err != nil {
		return err
	}
	next := now.UnixMilli() + 1
	p := &q.Progress
	*p = msg.PointProgress{Since: min(cmp.Or(q.Since, next), next), Failures: c.stats.PointFailures, Failure: c.schedule.failure}
	if newest := image.Collector().Point; p.Since <= newest.Time && newest.Time < next {
		p.Point = newest
		return nil
	}
	c.schedule.wanted = max(c.schedule.wanted, p.Since)
	if t := c.taking; t != nil {
		p.Partitions, p.Uploaded = len(t.partitions), min(t.uploaded, len(t.partitions))
	}
	return nil
}

// pointIsDue reports whether an attempt begins now. It waits for a round that makes progress, until that only reads.
func (c *core) pointIsDue(now time.Time, image *metadata.Image) bool {
	s := &c.schedule
	paused := now.Sub(s.endedAt)
	hasGarbage := c.state.Suspended == "" && (len(c.doomed) > 0 || now.Sub(c.markedAt) >= c.grace)
	if !c.stalled && (c.round != nil && !c.round.onlyReads() || hasGarbage && paused < collectorsTurn) {
		return false
	}
	requested := s.wanted != 0 && s.wanted != now.UnixMilli()+1 && paused >= min(s.backoff, firstPointBackoff)
	// A point from the future was taken by a wrong clock, and must not delay the next.
	scheduled := s.Interval > 0 && now.Sub(time.UnixMilli(c.state.Point.Time)).Abs() >= s.Interval && paused >= min(s.backoff, s.Interval)
	return (requested || scheduled) && checkTakesPoints(image) == nil
}

// notePointFailure reports a failure to the operator who waits for a point. A request is renewed while its command runs.
func (c *core) notePointFailure(err error) {
	c.schedule.failure, c.schedule.wanted = err.Error(), 0
	c.stats.PointFailures++
}

// nextOfDeclared returns the steps by which a round finds the manifests of all points, or nil after the last. The store says which points
// exist, since the metadata of a restored cluster predates them.
func (c *core) nextOfDeclared() *step {
	r := c.round
	switch {
	case r.hasPoints:
		return &step{listPoints{&r.declared}, func(now time.Time) error {
			r.hasPoints, r.expired = false, c.countExpired(r.declared, now)
			c.deferExpiry(now)
			if r.expired > 0 {
				c.claim = claim{} // as before objects are deleted
			}
			return nil
		}}
	case len(r.declared) == 0:
		return nil
	case r.expired > 0:
		// If that fails, the remaining points stay live for this round, so that a locked declaration does not hold up all deletion.
		rest := r.expired - 1
		r.expired = 0
		return &step{remove{[]string{points.Prefix + r.declared[0].ID}}, func(time.Time) error {
			r.declared, r.expired = r.declared[1:], rest
			return nil
		}}
	}
	return &step{readPoint{r.declared[0], r.keepPoint, &r.audit}, func(time.Time) error {
		r.declared = r.declared[1:]
		return nil
	}}
}

// countExpired returns how many of the oldest points have expired. The store's newest point stays, and so does this cluster's.
func (c *core) countExpired(declared []points.Declaration, now time.Time) int {
	if len(declared) == 0 || !c.schedule.trustsClock {
		return 0
	}
	return slices.IndexFunc(declared, func(d points.Declaration) bool {
		isNewest := d == declared[len(declared)-1] || d.ID == c.state.Point.ID
		return isNewest || now.Sub(d.Time) < c.schedule.Retention
	})
}

// deferExpiry has a new collector wait for the claims of others, as for objects: it may run on a fresh copy of another cluster's disks.
// It expires only the points that the previous round has found expired too, a grace period ago.
func (c *core) deferExpiry(now time.Time) {
	r := c.round
	for now.Sub(c.activeSince) < c.grace && r.expired > 0 && r.declared[r.expired-1].ID > c.overdue {
		r.expired--
		r.overdue = max(r.overdue, r.declared[r.expired].ID)
	}
}

func (r *round) keepPoint(point msg.RestorePoint, root *points.Root) {
	r.listing.keep(point.Root)
	r.keepManifests(root)
}

// keepEntries lets the next attempt build on those that have failed, so that a first point of many hours does not begin again.
func (c *core) keepEntries() {
	if c.round.began.Sub(c.schedule.endedAt) >= c.grace { // no attempt has followed
		c.entries = nil
	}
	byID := func(a, b msg.PointPartition) int { return a.ID.Compare(b.ID) }
	c.round.keepManifests(&points.Root{Partitions: slices.SortedFunc(maps.Values(c.entries), byID)})
}

// keepManifests has the manifests of a point read. Most of them are also those of the next point.
func (r *round) keepManifests(root *points.Root) {
	own := map[string]bool{}
	for _, manifest := range root.Manifests() {
		own[manifest.Key] = true
		if !r.shared[manifest.Key] {
			r.unread = append(r.unread, manifest)
			r.keep(manifest.Key)
		}
	}
	r.shared = own
}

// keep takes a key that is in use. A round reads only points from before its listing, so that must have all their keys.
func (r *round) keep(key string) {
	if r.listing.has(key) {
		r.listing.keep(key)
		return
	}
	if k, ok := remote.ParseKey(key); ok && k.OfPoint() {
		id := msg.TopicPartition{Topic: k.Topic, Partition: k.Partition}
		r.lost[id] = max(r.lost[id], int64(k.Sequence))
	}
}
