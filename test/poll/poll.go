// Package poll lets tests wait for a condition, in real time and in a bubble of testing/synctest. It serves this repository's tests and
// is not part of the public API.
package poll

import (
	"fmt"
	"testing"
	"time"
)

// HangAfter is a deadline that only a hang reaches. A package lowers it in init if a timer of the product could end its waits, too.
var HangAfter = 4 * time.Minute

// Until waits until a condition holds. Prefer NoError if the state that was last seen would explain a failure.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	NoError(t, func() error { return Want(holds(), "still waiting for: %s", what) })
}

// NoError waits until check returns nil. After a hang, it fails the test with the last error.
func NoError(t testing.TB, check func() error) {
	t.Helper()
	Within(t, HangAfter, check)
}

// Within is NoError with another deadline: a bound on virtual time, or one that must end before a timeout of the product.
func Within(t testing.TB, limit time.Duration, check func() error) {
	t.Helper()
	for begun := time.Now(); ; {
		asked := time.Now()
		err := check()
		if err == nil {
			return
		}
		if asked.Sub(begun) >= limit {
			t.Fatalf("after %v: %v", limit, err)
		}
		time.Sleep(pause(time.Since(begun), time.Since(asked), limit))
	}
}

// Want returns nil if a condition holds, and else an error that says what was seen and what is wanted.
func Want(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// pause returns the time between two checks. One that only reads memory is repeated soon. A request costs processor time in the test
// and in the nodes, often more than what the test waits for, so its pause grows to a quarter of the time waited. It always
// leaves room for hundreds of checks before the limit, since some checks also advance a virtual clock.
func pause(waited, lastCheck, limit time.Duration) time.Duration {
	forCost := min(100*lastCheck, max(waited/4, 2*lastCheck, 20*time.Millisecond))
	return max(min(max(forCost, waited/100), limit/500, 500*time.Millisecond), time.Millisecond)
}
