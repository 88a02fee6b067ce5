//go:build e2e

package lint

import (
	"go/parser"
	"go/token"
	"testing"
)

func TestRealTimeBoundsAreRecognized(t *testing.T) {
	const helper = `func (w *Work) Gap() time.Duration { return time.Since(w.since) }`
	for _, tt := range []struct {
		name, body, more string
		want             int
	}{
		{"directly", `if time.Since(began) > limit { t.Fail() }`, ``, 1},
		{"in a variable", `if took := time.Since(began); err != nil || took >= limit { t.Fail() }`, ``, 1},
		{"reversed", `if limit < time.Since(began).Seconds() { t.Fail() }`, ``, 1},
		{"negated", `if !(time.Since(began) < limit) { t.Fail() }`, ``, 1},
		{"in the else branch", `if time.Since(began) < limit { work() } else { t.Fail() }`, ``, 1},
		{"in a switch", `switch { case time.Since(began) > limit: t.Fail() }`, ``, 1},
		{"by subtraction", `now := time.Now(); if now.Sub(began)-stalled > limit { t.Fail() }`, ``, 1},
		{"counted", `if time.Since(began) > limit { slow++ }`, ``, 1},
		{"the maximum", `for range 3 { worst = max(worst, time.Since(began)) }; if worst > limit { t.Fail() }`, ``, 1},
		{"the median", `all = append(all, time.Since(began)); if all[len(all)/2] > limit { t.Fail() }`, ``, 1},
		{"each round", `for i := 0; i < 3; i++ { began := time.Now(); if time.Since(began) > limit { t.Fail() } }`, ``, 1},
		{"in a field", `if m.worst > limit { t.Fail() }`, `func (m *meter) note() { m.worst = time.Since(m.began) }`, 1},
		{"from a function", `if measure() > limit { t.Fail() }`, `func measure() time.Duration { return time.Since(began) }`, 1},
		{"from a helper package", `if work.Gap() > limit { t.Fail() }`, ``, 1},
		{"around a bubble", `synctest.Test(t, func(*testing.T) {}); if time.Since(began) > limit { t.Fail() }`, ``, 1},
		{"in and outside of a bubble", `synctest.Test(t, check); check(t)`,
			`func check(t *testing.T) { if time.Since(began) > limit { t.Fail() } }`, 1},
		{"in a parameter", `within(t, time.Since(began))`, `func within(t *testing.T, d time.Duration) { if d > limit { t.Fail() } }`, 1},
		{"in a boolean", `slow := time.Since(began) > limit; if slow { t.Fail() }`, ``, 1},
		{"after an early return", `if time.Since(began) < limit { return }; t.Fatal()`, ``, 1},
		{"a second result", `if _, d := timed(); d > limit { t.Fail() }`, `func timed() (int, any) { return 1, time.Since(began) }`, 1},
		{"from a channel", `c <- time.Since(began); if <-c > limit { t.Fail() }`, ``, 1},
		{"a tolerance", `if (time.Since(began) - want).Abs() > limit { t.Fail() }`, ``, 1},
		{"a rate", `if 1000/time.Since(began).Seconds() < 500 { t.Fail() }`, ``, 1},
		{"in a counted loop", `for i := 0; i < 9; i++ { if time.Since(began) > limit { t.Fail() } }`, ``, 1},
		{"a short wait", `select { case <-c: case <-time.After(500 * time.Millisecond): t.Fatal() }`, ``, 1},

		{"a wait for a hang", `select { case <-c: case <-time.After(20 * time.Second): t.Fatal() }`, ``, 0},
		{"a wait for nothing", `select { case <-c: t.Fatal(); case <-time.After(time.Second): }`, ``, 0},
		{"a limited rate", `if 1000/time.Since(began).Seconds() > 500 { t.Fail() }`, ``, 0},
		{"a lower bound", `if time.Since(began) < limit { t.Fail() }`, ``, 0},
		{"a limit that grows with time", `if lines > int(time.Since(began)/time.Second) { t.Fail() }`, ``, 0},
		{"logged", `t.Log(time.Since(began))`, ``, 0},
		{"a polling loop", `for began := time.Now(); !done(); { if time.Since(began) > limit { t.FailNow() } }`, ``, 0},
		{"a loop's condition", `for time.Since(began) < limit { work() }`, ``, 0},
		{"a virtual clock", `if virtual.Now().Sub(began) > limit { t.Fail() }`, ``, 0},
		{"a bubble", `synctest.Test(t, func(t *testing.T) { if time.Since(began) > limit { t.Fail() } })`, ``, 0},
		{"a scenario", `sim.Test(t, 1, func(t *testing.T) { if time.Since(began) > limit { t.Fail() } })`, ``, 0},
		{"a bubble of a helper", `inBubble(t, func() { if time.Since(began) > limit { t.Fail() } })`,
			`func inBubble(t *testing.T, f func()) { synctest.Test(t, func(*testing.T) { f() }) }`, 0},
		{"measured in a bubble", `synctest.Test(t, func(*testing.T) { took = measure() }); if took > limit { t.Fail() }`,
			`func measure() time.Duration { return time.Since(began) }`, 0},
	} {
		test := parseText(t, "func TestIt(t *testing.T) { "+tt.body+" }\n"+tt.more)
		if got := realTimeBounds([]source{test}, []source{parseText(t, helper)}); len(got) != tt.want {
			t.Errorf("%s: got bounds at %v, want %d", tt.name, got, tt.want)
		}
	}
}

func parseText(t *testing.T, declarations string) source {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "", "package p\n"+declarations, 0)
	if err != nil {
		t.Fatal(err)
	}
	return source{path: "p_test.go", file: file, fset: fset}
}
