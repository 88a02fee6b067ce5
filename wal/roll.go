package wal

import (
	"fmt"
	"os"
	"time"
)

// Roll seals the tail segment, unless it is empty, and starts the next one. It doesn't wait for a sync: the syncer
// keeps the sealed file until it is durable, and recovery allows for several files beyond the recovery point.
func (l *Log) Roll() error {
	if err := l.checkUsable("rolling"); err != nil {
		return err
	}
	if l.tail.end == 0 {
		return nil
	}
	next, err := l.createSegment(nextNumber(&l.tail.span), l.tail.last+1, l.tail.next)
	if err != nil {
		return fmt.Errorf("beginning a new segment of %s: %w", l.name, err)
	}
	l.sealTail()
	l.setTail(next)
	l.assertIntact()
	return nil
}

// sealTail adds the tail to the sealed segments.
func (l *Log) sealTail() {
	sum := l.summary()
	if err := l.sidecar.flush(l.tail.points, &sum); err != nil {
		l.store.log.Warn().Err(err).Str("log", l.name).Msg("could not write the index of a segment; the next start scans the segment")
	}
	l.store.runInBackground(l.writer.detach())
	if l.unsyncedTail != nil {
		l.unsyncedFiles = append(l.unsyncedFiles, l.unsyncedTail)
		l.unsyncedTail = nil
	}
	l.store.syncer.syncDirty(l.syncs, false) // manifests, compaction and forks need a sealed file to be durable itself
	sp := l.tail.span
	sp.seg.sum.Store(l.tail.checksum())
	sp.points, sp.recent = nil, nil
	l.sealedSome = true
	l.store.indexes.put(sp.seg, l.tail.points)
	l.addSealed(sp)
}

// setTail makes seg, an empty file, the tail.
func (l *Log) setTail(seg *segment) {
	l.tail = newSpanBuilder(seg, l.tail.lastTerm)
	l.sidecar = sidecar{disk: l.store.disk, seg: seg, buf: l.sidecar.buf}
	l.dirChanged = true
}

// createSegment creates the file that tidwall/wal will use as its tail. The directory is synced with the next Sync.
func (l *Log) createSegment(number, first uint64, base int64) (*segment, error) {
	seg := newSegment(l.dir, number, first, base, time.UnixMilli(l.store.opts.Now().UnixMilli()))
	f, err := os.OpenFile(seg.path(), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o640)
	if outOfSpace(err) && l.store.space.releaseBallast() {
		f, err = os.OpenFile(seg.path(), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o640)
	}
	if err != nil {
		return nil, err
	}
	return seg, f.Close()
}

func (l *Log) summary() summary {
	return l.tail.summary(l.terms)
}

func (g *spanBuilder) summary(terms []termStart) summary {
	sum := summarize(&g.span, terms)
	sum.sum = g.checksum()
	return sum
}

// summarize returns the summary of a span. The term of the first entry is listed with this entry as its start, even if
// it started in an earlier segment.
func summarize(sp *span, terms []termStart) summary {
	sum := summary{end: sp.end, last: sp.last, base: sp.seg.base, next: sp.next, maxTS: sp.maxTS, created: sp.seg.createdAt()}
	for i, t := range terms {
		if i+1 < len(terms) && terms[i+1].index <= sp.seg.first || t.index > sp.last {
			continue
		}
		if t.index < sp.seg.first {
			t.index, t.offset = sp.seg.first, sp.seg.base
		}
		sum.terms = append(sum.terms, t)
	}
	return sum
}
