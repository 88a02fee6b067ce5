package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/troupe/troupe/gateway/mirror/orphans"
	"github.com/troupe/troupe/wal/record"
)

// backupRounds limits the rounds of a backup.
const backupRounds = 100

// partitionCopy is a partition of a backup in progress.
type partitionCopy struct {
	backupWriter
	// stable describes the files up to the last stable offset of this round, which is its End.
	stable Partition
	began  time.Time
	// unverified is set if records were missing after others had been copied.
	unverified bool
	// stale has the keys whose last record in the backup is a value that the source no longer has.
	stale  orphans.Set[struct{}]
	filter *record.Filter
	// shownEnd is the end in the last line of progress.
	shownEnd int64
}

// copyRecords runs rounds until the backup is complete.
func (b *backingUp) copyRecords(ctx context.Context) error {
	copies, filter := make([]partitionCopy, len(b.backup.Partitions)), new(record.Filter)
	for p := range copies {
		copies[p] = partitionCopy{backupWriter: backupWriter{dir: b.Dir, p: &b.backup.Partitions[p]}, filter: filter}
	}
	for range backupRounds {
		if complete, err := b.copyRound(ctx, copies); complete || err != nil {
			return err
		}
		for p := range copies {
			if err := copies[p].revert(copies[p].stable); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("compaction has overtaken the backup %d times: raise min.compaction.lag.ms, or fork the topic and back up the fork",
		backupRounds)
}

func (b *backingUp) copyRound(ctx context.Context, copies []partitionCopy) (complete bool, err error) {
	at := &backupPoint{backingUp: b, ctx: ctx}
	ends, err := at.find()
	if err == nil {
		err = b.lookUpTopic(ctx) // offsets are listed by its name
	}
	if err != nil {
		return false, err
	}
	complete = !at.overtaken
	for p := range copies {
		c := &copies[p]
		first := c.began.IsZero()
		overtaken, err := b.copyPartition(ctx, c, &at.tails[p], ends[p])
		if err := errors.Join(err, c.finish()); err != nil {
			return false, err
		}
		complete = complete && !overtaken
		if (first || c.p.End != c.shownEnd) && !b.Quiet {
			c.shownEnd = c.p.End
			fmt.Fprintf(b.Says, "partition %d: offsets %d to %d\n", p, c.p.Start, c.p.End)
		}
	}
	if !complete {
		return false, nil
	}
	if complete, err = b.verifyDeletions(ctx, copies); complete && at.warning != "" {
		fmt.Fprintln(b.Says, "warning:", at.warning)
	}
	return complete, err
}

// copyPartition copies the committed records up to end. overtaken is set if records after end may have replaced some of them.
func (b *backingUp) copyPartition(ctx context.Context, c *partitionCopy, tail *partitionTail, end int64) (overtaken bool, err error) {
	if c.began.IsZero() {
		c.began = time.Now()
	}
	read := partitionRead{partition: c.p.Partition, next: c.p.End, to: max(tail.from, c.p.End), isolation: 1}
	err = b.read(ctx, &read, func(batch record.Batch, visible bool) error {
		if !visible {
			return nil
		}
		return c.add(batch)
	})
	if err != nil {
		return false, err
	}
	c.p.End = read.next
	c.stable = c.p.clone()
	read.to, read.isolation = end, 0
	aborted := tail.filter()
	err = b.read(ctx, &read, func(batch record.Batch, visible bool) error {
		if !visible || aborted.Skip(batch) {
			return nil
		}
		return c.add(batch)
	})
	c.p.End = read.next
	c.unverified = c.unverified || read.compactedFrom > c.p.Start
	return read.compactedAt > end, err
}

func (c *partitionCopy) add(b record.Batch) error {
	if len(c.stale) > 0 {
		if err := c.filter.Select(b, func(e record.Entry) bool { c.stale.Replace(orphans.KeyOf(e.Key)); return false }); err != nil {
			return fmt.Errorf("reading the keys at offset %d: %w", b.BaseOffset(), err)
		}
	}
	b.RemoveProducer()
	c.p.Records += int64(b.Count())
	return c.write(b)
}

// verifyDeletions reports whether the backup has all tombstones of the values in it. Another round decides if it doesn't.
func (b *backingUp) verifyDeletions(ctx context.Context, copies []partitionCopy) (complete bool, err error) {
	complete = true
	for p := range copies {
		switch c := &copies[p]; {
		case c.unverified && time.Since(c.began) >= b.deleteRetention/2: // it counts from the start of a pass of the cleaner
			if err := b.findStaleKeys(ctx, c); err != nil {
				return false, err
			}
			c.unverified, complete = false, complete && len(c.stale) == 0
		case len(c.stale) > 0:
			keys := "1 key"
			if len(c.stale) > 1 {
				keys = fmt.Sprint(len(c.stale), " keys")
			}
			return false, fmt.Errorf("partition %d: compaction has removed the tombstones of %s before they were copied: raise "+
				"delete.retention.ms, or fork the topic and back up the fork", p, keys)
		}
	}
	return complete, nil
}

// findStaleKeys compares the files of a partition with what the source has now. It fails if retention has passed their start, so no
// key that it finds has only expired.
func (b *backingUp) findStaleKeys(ctx context.Context, c *partitionCopy) error {
	c.stale = orphans.Set[struct{}]{}
	read := partitionRead{partition: c.p.Partition, next: c.p.Start, to: c.p.End}
	var source []record.Batch // the rest of a response
	compare := func(copied record.Batch) error {
		for {
			for len(source) > 0 && source[0].BaseOffset() < copied.BaseOffset() {
				source = source[1:]
			}
			if len(source) > 0 || read.next > copied.LastOffset() {
				break
			}
			if err := b.readNext(ctx, &read, func(b record.Batch, _ bool) error { source = append(source, b); return nil }); err != nil {
				return err
			}
		}
		if len(source) == 0 || source[0].BaseOffset() != copied.BaseOffset() { // compaction keeps the base offset
			return c.noteStaleKeys(copied, record.Gap(1))
		}
		return c.noteStaleKeys(copied, source[0])
	}
	for _, f := range c.p.Files {
		if err := eachBatchOfFile(filepath.Join(b.Dir, f.Name), compare); err != nil {
			return err
		}
	}
	return nil
}

// noteStaleKeys compares a batch of the backup with what is left of it in the source.
func (c *partitionCopy) noteStaleKeys(copied, left record.Batch) error {
	if left.Count() == copied.Count() && len(c.stale) == 0 {
		return nil
	}
	kept := map[int64]bool{}
	if left.Count() > 0 {
		if err := c.filter.Select(left, func(e record.Entry) bool { kept[e.Offset] = true; return false }); err != nil {
			return err
		}
	}
	return c.filter.Select(copied, func(e record.Entry) bool {
		if kept[e.Offset] {
			c.stale.Replace(orphans.KeyOf(e.Key))
		} else if e.Key != nil {
			c.stale.Add(orphans.KeyOf(e.Key), e.Offset, e.Tombstone, struct{}{})
		}
		return false
	})
}
