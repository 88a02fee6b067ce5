package memory

const (
	// least is the smallest limit. A process with a small live heap does not grow beyond it in a burst of load.
	least = 112 << 20
	// patience is how many collections in a row must find too little room before it is reported, so that a burst of
	// large requests is not.
	patience = 8
)

// use is the memory that is in use after a collection. It can't shrink before something is released.
type use struct {
	live  int64 // the heap's live objects
	other int64 // stacks, and the runtime's own data
	// untouched is how many bytes of live were never written to, and therefore use no physical memory.
	untouched int64
	allocated int64 // since the process has started
	scanned   int64 // the part of the heap that has pointers
}

// limitFor returns the soft limit for the memory in use, on a machine with available bytes (0 if not known). The
// limit is as far above the memory in use as the heap grows between two collections, percent of its size, and a quarter
// of that more. So the limit costs nothing while the heap is steady, and after a burst, such as a start, the runtime
// returns the memory above it. An eighth of the machine's memory is left to the kernel: sockets, page tables, and the pages of
// files that are being written.
func limitFor(u use, percent int, available int64) int64 {
	used := u.live - u.untouched + u.other
	garbage := (used + u.untouched) * int64(percent) / 100
	limit := max(least, used+garbage*5/4)
	if available > 0 {
		limit = min(limit, available-available/8)
	}
	return limit + u.untouched
}

// short reports whether a limit leaves so little room above the memory in use that the collector runs again before
// the heap has grown by an eighth. That is four times as often as with GOGC=50 alone, and without end once there is
// no room at all.
func short(u use, limit int64) bool { return limit-u.other-u.live < u.live/8 }
