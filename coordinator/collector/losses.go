package collector

import (
	"fmt"
	"math"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

// A round also shows what the store has lost: a manifest that can't be read, and objects that the listing lacks. The collector tells the
// partition's leader, which reports and repairs that (partitions/replica/remote_check.go).

// abandonedPauses divides the grace period into the pause after a round that has met a lost manifest. Each round lists the whole store.
const abandonedPauses = 16

// confirmingReads is how often a listed object must be read as corrupt, since the bytes may have been changed on their way.
const confirmingReads = 3

const corruptPointsHelp = "docs/reference/taking-points.md#corrupt-points"

// audit is a round's search for losses.
type audit struct {
	listed func(key string) bool
	// owners are the partitions that have reported each manifest. A new fork has that of its source.
	owners map[string][]msg.TopicPartition
	// lostManifest is set if one is lost. The round still reads the others, so that all their leaders learn of their losses.
	lostManifest error
	// lostPoint is set if that is what a restore point begins with. badReads counts the failed reads of such keys.
	lostPoint bool
	badReads  map[string]int
}

// abandonRound ends a round that does not know all objects in use, and so finds no garbage.
func (c *core) abandonRound(now time.Time) error {
	err := c.round.audit.lostManifest
	c.round, c.abandonedAt = nil, now
	return err
}

// countPointLosses notes what a round has found out about the restore points.
func (c *core) countPointLosses() {
	losses := len(c.round.lost)
	if c.round.audit.lostPoint {
		losses = max(losses, 1)
	}
	c.stats.PointLosses += int64(losses)
	c.stats.PointsCorrupt, c.lostBefore = losses > 0, c.round.lost
}

// auditManifest carries out a read for one manifest.
func (o *Options) auditManifest(r *running, e read, manifest remote.Ref) error {
	owners, complete := e.audit.owners[manifest.Key], true
	err := o.readManifest(r, manifest, func(key string) {
		e.visit(key)
		complete = complete && e.audit.listed(key)
	})
	if remote.IsLost(err) && len(owners) == 0 {
		r.locked(func() { err = e.audit.losePoint(manifest.Key, e.audit.listed(manifest.Key), err) })
		return err
	}
	suspicious := remote.IsLost(err) || err == nil && !complete
	if !suspicious || len(owners) == 0 {
		return err
	}
	missing, confirmed := o.findMissing(manifest, e.audit.listed)
	if remote.IsLost(confirmed) {
		r.locked(func() {
			e.audit.lostManifest = fmt.Errorf("manifest %s has to be rebuilt first: %w", manifest.Key, confirmed)
		})
		o.tellOwners(owners, nil)
		return nil
	}
	if len(missing) > 0 {
		o.tellOwners(owners, missing)
	}
	return err
}

// losePoint takes the error of reading a declaration, a root or a manifest of a restore point. Once the loss is confirmed, by the listing
// or by repeated reads, it returns nil, and the round continues without finding garbage. Otherwise it would miss the losses of partitions,
// and new points would build on those.
func (a *audit) losePoint(key string, listed bool, cause error) error {
	if a == nil || !remote.IsLost(cause) {
		return cause
	}
	err := fmt.Errorf("an object of a restore point is corrupt or missing; see %s: %w", corruptPointsHelp, cause)
	if a.badReads == nil {
		a.badReads = map[string]int{}
	}
	if a.badReads[key]++; listed && a.badReads[key] < confirmingReads {
		return err
	}
	a.lostManifest, a.lostPoint = err, true
	return nil
}

// findMissing returns the offsets of the unlisted objects that a GET does not find either. The others were written after the listing.
func (o *Options) findMissing(manifest remote.Ref, listed func(string) bool) (missing []msg.OffsetRange, _ error) {
	get := remote.From(o.Context, o.Store)
	all, err := remote.ListObjects(get, manifest, 0, math.MaxInt64)
	for _, object := range all {
		if !listed(object.Key) && remote.IsLost(object.Check(get, 0, 0)) {
			missing = msg.AppendRange(missing, msg.OffsetRange{From: object.Start, To: object.End})
		}
	}
	return missing, err
}

// tellOwners waits for no response, since the next round repeats it.
func (o *Options) tellOwners(owners []msg.TopicPartition, missing []msg.OffsetRange) {
	for _, id := range owners {
		l, known := o.Directory.Leadership(id)
		if known && l.Leader != msg.NoNode {
			q := &msg.CheckObjects{Ranges: missing}
			q.Done = func(error) {}
			_ = o.At(l.Leader, msg.PartitionName(id)).Post(q)
		}
	}
}
