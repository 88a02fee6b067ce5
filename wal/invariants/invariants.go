package invariants

import "fmt"

// Failure is the value that a failed assertion panics with.
type Failure struct {
	// Invariant is the sentence that does not hold.
	Invariant string
	// Values describes the integers that were compared, as in "got 5, want at most 4". It is empty for Check.
	Values string
}

func (f *Failure) Error() string {
	if f.Values == "" {
		return "assertion failed: " + f.Invariant
	}
	return "assertion failed: " + f.Invariant + ": " + f.Values
}

// Integer is what assertions compare: counts, offsets, indexes, terms, epochs and durations.
type Integer interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint64
}

// Check asserts that a condition holds.
func Check(holds bool, invariant string) {
	if !holds {
		fail(invariant, "")
	}
}

// Equal asserts that got == want.
func Equal[N Integer](got, want N, invariant string) {
	if got != want {
		failComparison(invariant, got, "", want)
	}
}

// AtMost asserts that got <= limit.
func AtMost[N Integer](got, limit N, invariant string) {
	if got > limit {
		failComparison(invariant, got, "at most ", limit)
	}
}

// AtLeast asserts that got >= limit.
func AtLeast[N Integer](got, limit N, invariant string) {
	if got < limit {
		failComparison(invariant, got, "at least ", limit)
	}
}

func failComparison[N Integer](invariant string, got N, relation string, want N) {
	fail(invariant, fmt.Sprintf("got %d, want %s%d", got, relation, want))
}

// fail is not inlined, so that an assertion adds only a branch and a call to its caller.
//
//go:noinline
func fail(invariant, values string) {
	panic(&Failure{invariant, values})
}
