// Package long is the switch between the two sets of tests. `make test` runs the default set, which needs only Go.
// With TROUPE_LONG=1, which `make test-long` sets, the long tests run too: those that take long, and those that need
// another program or root. A long test that lacks what it needs is skipped, or fails if TROUPE_REQUIRE_TOOLS is set, as
// it is in CI.
//
// The package serves this repository's tests and is not part of the public API. It is not internal because tests in
// every folder import it.
package long

import (
	"os"
	"strconv"
	"testing"
)

// Enabled reports whether long tests run.
func Enabled() bool { return isSet("TROUPE_LONG") }

// isSet reads a variable as a boolean. Any value but a false one, such as 0, sets it, so that a typo skips no test.
func isSet(name string) bool {
	value := os.Getenv(name)
	set, err := strconv.ParseBool(value)
	return set || err != nil && value != ""
}

// Test skips a test unless long tests run.
func Test(t testing.TB) {
	t.Helper()
	if !Enabled() {
		t.Skip("long test: run `make test-long`, or set TROUPE_LONG=1")
	}
}

// Size chooses how much work a test does, such as the number of its seeds: full if long tests run, and else small.
func Size[T any](small, full T) T {
	if Enabled() {
		return full
	}
	return small
}
