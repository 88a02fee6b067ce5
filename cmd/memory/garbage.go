package memory

import "time"

// The collector runs each time the heap has grown by GOGC percent. Most of a busy node's heap is buffers that live
// long, and with Go's default of 100 percent, garbage would double the heap. But the data that followers and
// connections receive can become garbage so fast that leastPercent has the collector run many times a second. GOGC then
// rises, so that collections are cycle apart, as long as that takes no more than maxGarbage.
//
// A collection takes time for the part of the heap that has pointers, about 15 KiB for each replicated partition. With
// thousands of them, it would run most of the time. So if that part exceeds cheapScan, collections are so far apart that
// they scan scanRate bytes of the excess per second, as long as that takes no more than garbagePerScanned times the excess.
const (
	leastPercent    = 50
	greatestPercent = 400
	percentStep     = 50 // setting GOGC stops the process for a moment, so small changes are left out
	cycle           = time.Second
	maxGarbage      = 64 << 20

	cheapScan         = 16 << 20
	scanRate          = 10 << 20
	garbagePerScanned = 3

	shortestQuiet = 5 * time.Second
)

// cycleFor returns the time that collections should be apart under load.
func cycleFor(u use) time.Duration {
	return max(cycle, time.Duration(u.scanned-cheapScan)*(time.Second/scanRate))
}

// quietFor returns how long after a collection under load the next one comes at the latest. That one has GOGC fall again, and the
// garbage that the load has left is released.
func quietFor(u use) time.Duration { return max(shortestQuiet, cycleFor(u)*3/2) }

// percentFor returns GOGC for the memory in use, after allocated bytes were allocated in the time since the collection before.
// available is the machine's memory in bytes, 0 if not known.
func percentFor(u use, allocated, available int64, since time.Duration) int {
	room, roomForScans := int64(maxGarbage), garbagePerScanned*(u.scanned-cheapScan)
	if available > 0 {
		room, roomForScans = min(room, available/32), min(roomForScans, available/16)
	}
	garbage := min(max(room, roomForScans), int64(float64(allocated)*float64(cycleFor(u))/float64(max(since, time.Millisecond))))
	percent := int(garbage * 100 / max(u.live, 1))
	return min(max(percent/percentStep*percentStep, leastPercent), greatestPercent)
}
