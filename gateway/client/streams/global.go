package streams

import (
	"cmp"
	"math"
	"slices"

	"github.com/troupe/troupe/gateway/client"
)

// Once a topic has got more partitions, a key may have records in several of them. So the copy of a global table applies its partitions in
// the order of their timestamps, and each partition in the order of its offsets.

// row is a record of a global table on its way to the store.
type row struct {
	*client.Message
	// time is the latest timestamp of its partition up to the record.
	time int64
	// rank is 1 in the partition that murmur2 chooses for the key, which wins a tie, and otherwise 0.
	rank int
}

// advanceGlobal is advance for a global table.
func (c *logCopy) advanceGlobal() (progressed bool, _ error) {
	horizon, err := c.holdArrived()
	if err != nil {
		return false, err
	}
	var rows []row
	var checkpoints []Entry
	for _, at := range c.cursors {
		next, asOf := at.next, at.asOf
		rows = c.release(rows, at, horizon)
		if at.next != next || !at.asOf.Equal(asOf) {
			checkpoints = append(checkpoints, c.checkpoint(at))
		}
	}
	if checkpoints == nil {
		return false, nil
	}
	slices.SortFunc(rows, func(a, b row) int {
		return cmp.Or(cmp.Compare(a.time, b.time), a.rank-b.rank, cmp.Compare(a.Offset, b.Offset))
	})
	entries := make([]Entry, 0, len(rows)+len(checkpoints))
	var aliases []Entry
	for _, r := range rows {
		entries, aliases = appendRow(entries, r.Message), c.aliases.appendChange(c.session.base, aliases, r.Message)
	}
	if c.aliases.err != nil && c.session.isFirst(Event{"aliases", c.spec.name}) {
		c.session.lossLog.Warn("the keys of a global table can't be decoded, so their encoding is not checked until the next start",
			"step", c.spec.name, "error", shorten(c.aliases.err.Error()))
	}
	return true, c.restore(entries, append(aliases, checkpoints...)...)
}

// holdArrived takes records for the cursors that hold none. It returns the time up to which all partitions are known. A partition that has
// reached its first end delays no other.
func (c *logCopy) holdArrived() (horizon int64, err error) {
	horizon = math.MaxInt64
	for _, at := range c.cursors {
		if len(at.held.Messages) == 0 {
			if at.held, err = c.take(at); err != nil {
				return 0, err
			}
		}
		if at.held.Next >= at.end {
			continue
		}
		known := at.rowTime
		for n := range at.held.Messages {
			known = max(known, at.held.Messages[n].Time.UnixMilli())
		}
		horizon = min(horizon, known)
	}
	return horizon, nil
}

// release appends the held records up to a time, and moves the cursor past them.
func (c *logCopy) release(rows []row, at *cursor, horizon int64) []row {
	held := &at.held
	for ; len(held.Messages) > 0; held.Messages = held.Messages[1:] {
		m := &held.Messages[0]
		if max(at.rowTime, m.Time.UnixMilli()) > horizon {
			return rows
		}
		at.next, at.rowTime = m.Offset+1, max(at.rowTime, m.Time.UnixMilli())
		rows = append(rows, row{m, at.rowTime, c.rank(m)})
	}
	at.next, held.Messages = held.Next, nil
	if held.Next == held.End && held.At.Sub(at.asOf) >= refreshEvery {
		at.asOf = held.At
	}
	return rows
}

// rank also reports a record whose key may be in another partition, too. Compaction can't remove it for a tombstone there.
func (c *logCopy) rank(m *client.Message) int {
	if m.Key == nil || client.ByKey(m, len(c.topic.Partitions)) == m.Partition {
		return 1
	}
	c.session.count(EventMisplaced, c.spec.name, 1)
	if c.session.isFirst(Event{EventMisplaced, c.spec.name}) {
		c.session.lossLog.Warn("a record of a global table is not in the partition that murmur2 chooses for its key: if the topic has got "+
			"more partitions, a deleted row may return once compaction has removed its tombstone, so write the table to a new topic; "+
			"further ones are only counted", "step", c.spec.name, "topic", m.Topic, "partition", m.Partition, "offset", m.Offset)
	}
	return 0
}

// appendRow appends the entry for a record of a global table. It copies the value, which shares the memory of its batch.
func appendRow(entries []Entry, m *client.Message) []Entry {
	switch {
	case m.Key == nil:
		return entries
	case m.Value == nil:
		return append(entries, Entry{Key: tagData + string(m.Key)})
	}
	return append(entries, Entry{tagData + string(m.Key), timed(m.Time.UnixMilli(), m.Value)})
}
