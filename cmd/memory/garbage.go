package memory

import "time"

// The collector runs each time the heap has grown by GOGC percent. Most of a busy node's heap is buffers that live
// long, and with Go's default of 100 percent, garbage would double the heap. But the data that followers and
// connections receive can become garbage so fast that leastPercent has the collector run many times a second. GOGC then
// rises, so that collections are cycle apart, as long as that takes no more than maxGarbage.
const (
	leastPercent    = 50
	greatestPercent = 400
	percentStep     = 50 // setting GOGC stops the process for a moment, so small changes are left out
	cycle           = 400 * time.Millisecond
	maxGarbage      = 64 << 20
	// quiet is how long after a collection under load the next one comes at the latest. It has GOGC fall again, and the
	// garbage that the load has left is released.
	quiet = 5 * time.Second
)

// percentFor returns GOGC for a heap with live bytes of live objects, after allocated bytes were allocated in the time
// since the collection before. available is the machine's memory in bytes, 0 if not known.
func percentFor(live, allocated, available int64, since time.Duration) int {
	room := int64(maxGarbage)
	if available > 0 {
		room = min(room, available/32)
	}
	garbage := min(room, int64(float64(allocated)*float64(cycle)/float64(max(since, time.Millisecond))))
	percent := int(garbage * 100 / max(live, 1))
	return min(max(percent/percentStep*percentStep, leastPercent), greatestPercent)
}
