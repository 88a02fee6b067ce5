package brokersim

import (
	"math"
	"time"
	"unsafe"

	"github.com/troupe/troupe/actors/clock"
)

// Epoch is when every simulation begins. A synctest bubble begins at the same time.
var Epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// nodeClock is the clock of one process. Its time of day differs from the others' and jumps when it is set, and it runs
// a little fast or slow. Its timers end with the process.
type nodeClock struct {
	life *life
	// ahead is how far the clock was ahead when the simulation began. drift is how much faster it runs, as a fraction.
	ahead time.Duration
	drift float64
}

var _ clock.Clock = nodeClock{}

// Now returns a time with a monotonic reading, which does not jump.
func (c nodeClock) Now() time.Time {
	passed := c.life.node.cluster.Now()
	drifted := time.Duration(float64(passed) * c.drift)
	return monotonic(Epoch.Add(passed+min(max(drifted, -driftLimit), driftLimit)+c.ahead+c.life.node.jumped), passed+drifted)
}

// driftLimit is how far the time of day drifts, so that the nodes of a long run still agree on it.
const driftLimit = time.Minute

// monotonic returns a time with a monotonic reading, which only time.Now can create otherwise. It uses the memory
// layout of package time: a bit that says so, 33 bits of seconds since 1885, 30 bits of nanoseconds, and the reading. A
// test checks this layout.
func monotonic(day time.Time, reading time.Duration) (t time.Time) {
	const from1885 = 2682288000 // the seconds from 1885 to the Unix epoch
	u := (*struct {
		wall uint64
		ext  int64
		loc  *time.Location
	})(unsafe.Pointer(&t))
	u.wall = 1<<63 | uint64(day.Unix()+from1885)<<30 | uint64(day.Nanosecond())
	u.ext = int64(reading) + 1
	return t
}

func (c nodeClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	mine := time.Duration(math.Ceil(float64(d) / (1 + c.drift)))
	return c.life.node.cluster.clock.AfterFunc(mine, func() {
		if c.life.dead && c.life.node.cluster.Now() < c.life.timersUntil {
			f()
			return
		}
		c.life.do(f)
	})
}
