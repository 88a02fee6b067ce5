package clock

import "time"

// grid is the distance between the times at which periodic timers fire.
const grid = 50 * time.Millisecond

// Period returns the delay until the next run of something that repeats at the given interval for as long as a node runs. It ends at a
// multiple of 50 ms of the time of day, so that all such timers fire together. Waking an idle process costs more than their work.
//
// The delay is never longer than the interval, and less than 50 ms shorter. So n runs may take slightly less than n intervals.
// Short and odd intervals are returned as they are.
func Period(c Clock, interval time.Duration) time.Duration {
	if interval <= grid || interval%grid != 0 {
		return interval
	}
	return interval - time.Duration(c.Now().Nanosecond())%grid
}
