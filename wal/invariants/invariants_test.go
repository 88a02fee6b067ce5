//troupe:norace

package invariants

import "testing"

func TestFailureNamesInvariantAndValues(t *testing.T) {
	for want, assert := range map[string]func(){
		"assertion failed: a":                         func() { Check(false, "a") },
		"assertion failed: b: got 1, want 2":          func() { Equal(1, 2, "b") },
		"assertion failed: c: got 3, want at most 2":  func() { AtMost(uint64(3), 2, "c") },
		"assertion failed: d: got 1, want at least 2": func() { AtLeast(int16(1), 2, "d") },
	} {
		func() {
			defer func() {
				if got, ok := recover().(*Failure); !ok || got.Error() != want {
					t.Errorf("got %v, want %s", got, want)
				}
			}()
			assert()
		}()
	}
}

func TestAssertionsThatHoldAllocateNothing(t *testing.T) {
	n := int64(1 << 40)
	got := testing.AllocsPerRun(100, func() {
		n++
		Check(n > 0, "a")
		Equal(n, n, "b")
		AtMost(n, n, "c")
		AtLeast(n, n, "d")
	})
	if got != 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}
