// Package poll paces tests that wait for a condition. A check costs processor time in the test and in the nodes, often more than what
// the test waits for.
package poll

import "time"

// Pause sleeps between two checks, for a quarter of the time since the wait has begun, within 20 and 500 ms.
func Pause(begun time.Time) {
	time.Sleep(min(max(time.Since(begun)/4, 20*time.Millisecond), 500*time.Millisecond))
}
