//troupe:norace

package pattern

import (
	"errors"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

func allocatedBy(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestCompilingAllocatesNoMoreThanItIsCharged(t *testing.T) {
	for _, text := range []string{
		`^[\p{L}\p{N} ]{1,255}$`, `^\pL{400}$`, `(?i)^[\p{L}\p{N}]{1,100}$`, strings.Repeat(`\pL`, 100), strings.Repeat(`\PC|`, 100),
		"(?i)" + strings.Repeat(`\p{Lu}`, 50), "[" + strings.Repeat(`\pL`, 100) + "]", strings.Repeat(".{0,1000}x", 20),
		strings.Repeat("(a|b)*", 500), strings.Repeat(".", 4000), strings.Repeat("order-1234|", 500), `((a{10}){10}){10}`,
		strings.Repeat(`(?i:[B-\x{1e900}])`, 20), strings.Repeat(`\w`, 1000), strings.Repeat("()", 1000),
	} {
		b := NewBudget(1 << 30)
		var err error
		if got := allocatedBy(func() { _, err = b.CompileWhole(text) }); err != nil || got > b.used {
			t.Errorf("%.30q: got %d bytes allocated, error %v; want at most the %d that were charged", text, got, err, b.used)
		}
	}
}

func TestLargePatternsAreRejectedWithinTheBudget(t *testing.T) {
	const budget = 8 << 20
	for _, text := range []string{strings.Repeat(`\pL`, 24_000), strings.Repeat("x{1000}", 1000), strings.Repeat("x", 1<<20)} {
		var err error
		if got := allocatedBy(func() { _, err = NewBudget(budget).Compile(text) }); !errors.Is(err, ErrTooLarge) || got > budget {
			t.Errorf("%.30q: got %v after %d bytes, want ErrTooLarge within %d", text, err, got, budget)
		}
	}
}

func TestPatternsShareTheirBudget(t *testing.T) {
	b := NewBudget(1 << 20)
	for n := range 100 {
		if _, err := b.Compile("x{1000}"); errors.Is(err, ErrTooLarge) && n > 0 {
			return
		}
	}
	t.Error("got no pattern rejected, or even the first; want a later one")
}

func TestPatternsMatchAsInPackageRegexp(t *testing.T) {
	for _, text := range []string{"", "a", "^a|b$", "(?i)A+", `\Qa.`, "a|", "*a", "?", "{2}", "a)|(b", "(?m)^b", `^\pL{1,3}$`} {
		want, invalid := regexp.Compile(text)
		got, err := NewBudget(1 << 20).Compile(text)
		if (err == nil) != (invalid == nil) {
			t.Errorf("%q: got error %v, want %v", text, err, invalid)
		}
		if err != nil || invalid != nil {
			continue
		}
		for _, s := range []string{"", "a", "ab", "ba", "xa.", "a\nb", "{2}", "äöü"} {
			if got.MatchString(s) != want.MatchString(s) {
				t.Errorf("%q on %q: got %v, want %v", text, s, got.MatchString(s), want.MatchString(s))
			}
		}
	}
}

func TestWholePatternsMatchNoPart(t *testing.T) {
	p, err := NewBudget(1 << 20).CompileWhole("a|b")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{"a": true, "b": true, "ab": false, "xb": false} {
		if got := p.MatchString(text); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

// While it matches, each of the 5000 ways through this pattern would hold the positions of all 5000 groups.
func TestPatternWithManyGroupsIsTooLarge(t *testing.T) {
	if _, err := NewBudget(512 << 20).Compile(strings.Repeat("(a?)", 5000)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
}
