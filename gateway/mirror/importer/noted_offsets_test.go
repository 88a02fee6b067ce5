package importer

import (
	"fmt"
	"testing"
)

// longNote has the same offset in some partitions, and metadata that ends with that offset.
func longNote(partitions int32, offset int64) *note {
	n := &note{Offsets: map[int32]int64{}, Metadata: map[int32][]byte{}}
	for p := range partitions {
		n.Offsets[p], n.Metadata[p] = offset, fmt.Appendf(nil, "%4000d", offset)
	}
	return n
}

func TestEachNotedOffsetHasItsMetadataWhereverAWriteIsInterrupted(t *testing.T) {
	of, stored := groupTopic{"team/a b", "orders"}, map[string]string{}
	for _, c := range []struct {
		note             *note
		written, entries int
	}{
		{longNote(2, 1), 1, 1}, {longNote(20, 2), 21, 21}, {longNote(20, 3), 21, 21}, {longNote(19, 3), 2, 20}, {longNote(2, 4), 20, 1},
		{longNote(20, 5), 21, 21}, {nil, 21, 0},
	} {
		written := 0
		for _, step := range (notes{of: c.note}).changesTo(stored) {
			for _, name := range sortedKeys(step) {
				stored[name] = step[name]
				if step[name] == "" {
					delete(stored, name)
				}
				written++
				checkNotes(t, stored)
			}
		}
		all := decodeNotes(stored)
		if got, want := all[of].encode(), c.note.encode(); got != want || len(all) > 1 {
			t.Errorf("got %d notes with %.200s, want only %.200s", len(all), got, want)
		}
		if written != c.written || len(stored) != c.entries {
			t.Errorf("got %d writes and %d entries, want %d and %d", written, len(stored), c.written, c.entries)
		}
	}
}

func checkNotes(t *testing.T, stored map[string]string) {
	t.Helper()
	for name, value := range stored {
		if len(value) > maxNoteBytes {
			t.Fatalf("%s: got %d bytes, want at most %d", name, len(value), maxNoteBytes)
		}
	}
	for _, n := range decodeNotes(stored) {
		for p, offset := range n.Offsets {
			if got := string(n.Metadata[p]); got != fmt.Sprintf("%4000d", offset) {
				t.Fatalf("partition %d: got %d bytes of other metadata, want that of offset %d", p, len(got), offset)
			}
		}
	}
}
