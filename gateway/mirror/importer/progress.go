package importer

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// completeAsOf notes that the copy has all records that the source had at a moment, in milliseconds.
func (p *partition) completeAsOf(moment int64) {
	for known := p.asOf.Load(); known < moment && !p.asOf.CompareAndSwap(known, moment); known = p.asOf.Load() {
	}
}

// progress describes a partition at a moment, in milliseconds.
func (p *partition) progress(now int64) msg.CopyProgress {
	next, stable, end := p.next.Load(), p.stable.Load(), p.end.Load()
	c := msg.CopyProgress{Topic: p.topic.name, Partition: p.number, Next: next, Start: p.start.Load(), End: end,
		Open: next >= stable && stable < end, Verified: p.verified.Load() > 0, Checked: p.isChecked(), Behind: p.behind(now),
		Unheard: p.unheard.Load()}
	if err := p.stopped(); err != nil {
		c.Failure = err.Error()
	}
	return c
}

func (p *partition) behind(now int64) time.Duration {
	asOf := p.asOf.Load()
	if asOf <= 0 {
		return -1
	}
	return time.Duration(max(now-asOf, 0)) * time.Millisecond
}

// progress describes the partitions that this process copies, and as stale those that it has copied before. They tell how far the copy
// is if the source has been unreachable since their leader changed.
func (i *Importer) progress() (all []msg.CopyProgress) {
	now := i.Clock.Now().UnixMilli()
	for _, t := range i.copied() {
		for _, p := range t.partitions {
			switch left := p.left.Load(); {
			case p.lane.Load() != nil && (p.seen.Load() && p.next.Load() != unknown || p.stopped() != nil):
				all = append(all, p.progress(now))
			case left != nil:
				c := *left
				c.Stale, c.Behind = true, p.behind(now)
				all = append(all, c)
			}
		}
	}
	return all
}
