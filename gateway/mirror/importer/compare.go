package importer

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe/troupe/gateway/mirror/orphans"
)

// policy is what cleanup.policy says in either cluster.
type policy struct{ compacts, deletes bool }

// mismatch is the error for a copy that differs from its source. Trying again does not help.
type mismatch struct{ text string }

func (m *mismatch) Error() string { return m.text + "; delete the topic here to copy it again" }

func diverged(format string, args ...any) error {
	return &mismatch{fmt.Sprintf(format, args...) +
		": the source has lost records, as after an unclean election, or its topic was deleted and created again"}
}

// divergedHere is diverged for a difference that a loss in the copy explains, too.
func divergedHere(format string, args ...any) error {
	return &mismatch{fmt.Sprintf(format, args...) + ": the copy was restored with gaps or recovered by force, or else the source has " +
		"lost records, or its topic was deleted and created again"}
}

func sourceEndsEarly(source, here int64) error {
	return diverged("the source ends at offset %d, and the copy at %d", source, here)
}

func isMismatch(err error) bool { return errors.As(err, new(*mismatch)) }

// comparison compares a partition with its copy. Both may be written, compacted and trimmed meanwhile.
type comparison struct {
	source, here partitionLog
	policy       policy
	// mayStartLater is set if the copy may have deleted all that the source has, as in a drill. That takes topic ids: without them, it is
	// the only sign of a topic that was created again.
	mayStartLater bool
	// await waits until the copy has reached an offset. It is nil if nothing is copied meanwhile.
	await  func(ctx context.Context, offset int64) error
	memory Memory
	// missed, if it is set, gets the offsets of the tombstones that only the source has.
	missed map[orphans.Key]int64
}

// lastOffsets is how many offsets at the end of a copy are compared at first.
const lastOffsets = 16

// checkEnd checks that the source continues the copy, which ends at an offset. Logs that have the same last record, with the same
// offset and timestamp, have the same history.
func (c *comparison) checkEnd(ctx context.Context, end int64) error {
	for from, back := end, int64(lastOffsets); from > 0; back *= lastOffsets {
		from = max(end-back, 0)
		w := c.walkFrom(from)
		switch err := w.merge(ctx, end); {
		case err != nil:
			return err
		case w.last == nil && c.policy.deletes && from <= w.source.start:
			return nil // the source has deleted all that was copied
		case w.last == nil:
		case w.last.only == nil, c.mayStartLater && w.last.offset < w.here.start:
			return nil
		case c.policy.compacts:
			return c.checkKeys(ctx, end)
		default:
			return w.unmatched(*w.last)
		}
	}
	return nil
}

// checkKeys compares the whole logs of a compacted partition up to the end of the copy. A value that only one of them has must be
// replaced by a later record.
func (c *comparison) checkKeys(ctx context.Context, end int64) error {
	w := c.walkFrom(0)
	if err := w.merge(ctx, end); err != nil || len(w.open) == 0 {
		return err
	}
	if err := w.source.drain(ctx, w.replace); err != nil || len(w.open) == 0 {
		return err
	}
	if c.await != nil { // a lane may have fetched a tombstone that the source has removed since
		if err := c.await(ctx, w.source.next); err != nil {
			return err
		}
	}
	if err := w.here.drain(ctx, w.replace); err != nil {
		return err
	}
	return w.confirm(ctx)
}

// walk reads both logs side by side.
type walk struct {
	policy       policy
	source, here *cursor
	last         *position
	// open are the values that only one log has, and that no later record has replaced, each with that log.
	open   orphans.Set[*cursor]
	missed map[orphans.Key]int64
}

// position is where a record is. only is nil if both logs have it.
type position struct {
	offset int64
	only   *cursor
}

func (c *comparison) walkFrom(offset int64) *walk {
	return &walk{policy: c.policy, source: newCursor(c.source, offset, c.memory), here: newCursor(c.here, offset, c.memory),
		open: orphans.Set[*cursor]{}, missed: c.missed}
}

// merge compares the records before end.
func (w *walk) merge(ctx context.Context, end int64) error {
	for {
		a, err := w.source.peek(ctx, end)
		if short, ok := errors.AsType[*shortLog](err); ok {
			return sourceEndsEarly(short.end, end)
		}
		if err != nil {
			return err
		}
		b, err := w.here.peek(ctx, end)
		switch {
		case err != nil || a == nil && b == nil:
			return err
		case b == nil || a != nil && a.offset < b.offset:
			err = w.single(w.source, a)
		case a == nil || b.offset < a.offset:
			err = w.single(w.here, b)
		default:
			err = w.pair(a, b)
		}
		if err != nil {
			return err
		}
	}
}

func (w *walk) pair(a, b *summary) error {
	if *a != *b {
		return divergedHere("the source and the copy have different records at offset %d", a.offset)
	}
	w.replace(a)
	w.last = &position{offset: a.offset}
	w.source.skip()
	w.here.skip()
	return nil
}

// single notes a record that only one log has.
func (w *walk) single(only *cursor, r *summary) error {
	defer only.skip()
	if w.policy.deletes && r.offset < w.source.start {
		return nil // the copy's log start follows
	}
	w.last = &position{r.offset, only}
	switch {
	case r.offset < w.here.start: // the log start of a new leader may be lower; checkEnd judges the last record
	case !w.policy.compacts:
		return w.unmatched(*w.last)
	case r.hasKey: // compaction removes records without a key
		w.open.Add(r.key, r.offset, r.tombstone, only)
		if w.missed != nil && r.tombstone && only == w.source {
			w.missed[r.key] = r.offset
		}
	}
	return nil
}

// replace notes that a record replaces earlier ones with its key. It reports whether values remain open.
func (w *walk) replace(r *summary) bool {
	if r.hasKey && len(w.open) > 0 {
		w.open.Replace(r.key)
	}
	return len(w.open) > 0
}

func (w *walk) unmatched(p position) error {
	if p.only == w.source {
		return divergedHere("the source has a record at offset %d, and the copy has none", p.offset)
	}
	if w.policy.compacts {
		return &mismatch{fmt.Sprintf("the copy has a value at offset %d whose key the source no longer has: the source has removed its "+
			"tombstone before it was copied, as after a pause longer than delete.retention.ms, or has lost records", p.offset)}
	}
	return diverged("the copy has a record at offset %d, and the source has none", p.offset)
}

// confirm returns a mismatch if an open value is still in its log. Compaction may have removed a tombstone ahead of the walk, but
// never before the values that it deletes. Retention may have passed the value, too.
func (w *walk) confirm(ctx context.Context) error {
	if len(w.open) == 0 {
		return nil
	}
	start, _, err := w.source.log.bounds(ctx)
	if err != nil {
		return err
	}
	if !w.policy.deletes { // the copy can't follow the source's log start
		start = 0
	}
	again := map[*cursor]*cursor{}
	for _, v := range w.open.Deleted(start) {
		p := position{v.Offset, v.Detail}
		if again[p.only] == nil {
			again[p.only] = newCursor(p.only.log, p.offset, p.only.memory)
		}
		found, err := again[p.only].has(ctx, p.offset)
		if err != nil {
			return err
		}
		if found {
			return w.unmatched(p)
		}
	}
	return nil
}
