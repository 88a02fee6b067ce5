package directories

import "cmp"

// candidate is a directory that may get a new log.
type candidate struct {
	logs int
	free int64 // bytes on its disk that producers may use
}

// choose returns the index of the directory for a new log: the one with the fewest logs, or the most free space if several
// have as few. Full directories come last. There must be at least one candidate.
//
// One percent more space does not count: directories on one file system would differ by what was written between two looks.
func choose(from []candidate) int {
	best := 0
	for i, c := range from {
		b := from[best]
		full := cmp.Compare(boolInt(c.free <= 0), boolInt(b.free <= 0))
		if cmp.Or(full, cmp.Compare(c.logs, b.logs), cmp.Compare(b.free+b.free/100, c.free)) < 0 {
			best = i
		}
	}
	return best
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
