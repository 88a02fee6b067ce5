package due

import (
	"cmp"
	"fmt"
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

// Cursor says in constant space which records of a staging partition were delivered: all before Start, and those before End whose position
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
}

// Delivered reports whether the record at a position was delivered.
func (c Cursor) Delivered(p Position) bool {
	return p.Offset < c.Start || p.Offset < c.End && !c.Last.Before(p)
}

// cursorFormat begins with its version.
const cursorFormat = "delay/1 end=%d due=%d offset=%d"

// Metadata returns the metadata of the committed offset.
func (c Cursor) Metadata() string { return fmt.Sprintf(cursorFormat, c.End, c.Last.Due, c.Last.Offset) }

// ParseCursor returns the cursor in a committed offset, which is negative if there is none.
func ParseCursor(offset int64, metadata string) (Cursor, error) {
	if offset < 0 {
		return Cursor{}, nil
	}
	c := Cursor{Start: offset}
	if _, err := fmt.Sscanf(metadata, cursorFormat, &c.End, &c.Last.Due, &c.Last.Offset); err != nil || c.Metadata() != metadata {
		return Cursor{}, fmt.Errorf("invalid cursor: got the metadata %.60q, which no scheduler has committed; delete the group to "+
			"deliver all records that the staging topic still has", metadata)
	}
	return c, nil
}
