package due

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Position is a record's place in the order of delivery: by due time, in milliseconds since 1970, and then by offset.
type Position struct{ Due, Offset int64 }

// Compare returns a negative number if p comes before o, and 0 if they are equal.
func (p Position) Compare(o Position) int {
	if p.Due != o.Due {
		return cmp.Compare(p.Due, o.Due)
	}
	return cmp.Compare(p.Offset, o.Offset)
}

// Before reports whether p comes before o.
func (p Position) Before(o Position) bool { return p.Compare(o) < 0 }

// Cursor says in bounded space which records of a staging partition were delivered: all before Start, and those before End whose position
// is at most Last. The zero value means none.
//
//	offsets    … Start ………………………………… End …
//	due ≤ Last   delivered  delivered   pending, and late
//	due > Last   delivered  pending     pending
//
// It is stored as a committed offset: Start is the offset, and Metadata has the rest.
type Cursor struct {
	Start, End int64
	Last       Position
	// Holds are the exceptions. The slice is replaced, never changed.
	Holds []Hold
}

// Equal reports whether two cursors are the same.
func (c Cursor) Equal(o Cursor) bool {
	return c.Start == o.Start && c.End == o.End && c.Last == o.Last && slices.Equal(c.Holds, o.Holds)
}

// Delivered reports whether the record at a position was delivered, unless it is Held.
func (c Cursor) Delivered(p Position) bool {
	return p.Offset < c.Start || p.Offset < c.End && !c.Last.Before(p)
}

// cursorFormat begins with its version. That is 2 if holds follow, each after holdSeparator.
const cursorFormat, holdSeparator = "delay/%d end=%d due=%d offset=%d", ";"

// Metadata returns the metadata of the committed offset.
func (c Cursor) Metadata() string {
	text := fmt.Appendf(nil, cursorFormat, 1+min(len(c.Holds), 1), c.End, c.Last.Due, c.Last.Offset)
	for _, h := range c.Holds {
		text = h.appendTo(append(text, holdSeparator...))
	}
	return string(text)
}

// ParseCursor returns the cursor in a committed offset, which is negative if there is none.
func ParseCursor(offset int64, metadata string) (Cursor, error) {
	if offset < 0 {
		return Cursor{}, nil
	}
	c, parts := Cursor{Start: offset}, strings.Split(metadata, holdSeparator)
	for _, text := range parts[1:] {
		c.Holds = append(c.Holds, parseHold(text))
	}
	if _, err := fmt.Sscanf(parts[0], cursorFormat, new(int), &c.End, &c.Last.Due, &c.Last.Offset); err != nil || c.Metadata() != metadata {
		return Cursor{}, fmt.Errorf("invalid cursor: got the metadata %.60q, which no scheduler has committed; delete the offset to "+
			"deliver all records that the staging partition still has", metadata)
	}
	return c, nil
}
