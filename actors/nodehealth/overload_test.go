package nodehealth

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestOverloadIsReportedUntilItIsOver(t *testing.T) {
	v, all := start(0, 0)
	all[0].NoteOverload()
	for _, want := range []bool{true, false} {
		v.Advance(overloadMemory * 2 / 3)
		if got := all[1].Overloaded(0); got != want || all[0].Overloaded(1) {
			t.Errorf("at %v: got %t, and %t for the calm node, want %t and false", v.Passed(), got, all[0].Overloaded(1), want)
		}
	}
}

func TestOverloadExcusesSlowOperationsButNoHungDisk(t *testing.T) {
	for takes, want := range map[time.Duration]msg.Sickness{1100 * time.Millisecond: 0, 4 * time.Second: 0, 5 * time.Second: msg.SlowDisk} {
		v, all := start(0, 0)
		for v.Passed() < 10*time.Second {
			all[0].NoteOverload()
			generation := all[0].Begin()
			v.Advance(takes)
			all[0].End(generation)
		}
		if got, _ := all[1].Sickness(0); got != want {
			t.Errorf("operations of %v: got %q, want %q", takes, got, want)
		}
	}
}

func TestLastingOverloadHidesNoFault(t *testing.T) {
	v, all := start(0, 0, 0)
	all[0].lag = time.Second
	for v.Passed() < leastExcuse+15*time.Second {
		all[0].NoteOverload()
		generation := all[0].Begin()
		v.Advance(1100 * time.Millisecond)
		all[0].End(generation)
	}
	if got, _ := all[1].Sickness(0); got != msg.SlowDisk|msg.BrokenNetwork {
		t.Errorf("got %q, want %q", got, msg.SlowDisk|msg.BrokenNetwork)
	}
}

func TestReportCarriesOverloadWithOrWithoutPaths(t *testing.T) {
	for _, paths := range []pathStates{"", pathStates(appendPathState(nil, 7, msg.PathSound))} {
		want := report{Status: Status{Overloaded: true}, wall: time.UnixMilli(1), paths: paths}
		if got, _ := decodeReport(want.encode()); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestExcuseLastsLongerWithVeryManyReplicas(t *testing.T) {
	v, all := start(0, 0, 0)
	for _, m := range all {
		m.hooks.Replicas = func() int { return 100_000 }
	}
	all[0].lag = time.Second
	for _, step := range []struct {
		until time.Duration
		want  msg.Sickness
	}{{9 * time.Minute, 0}, {11 * time.Minute, msg.BrokenNetwork}} {
		for v.Passed() < step.until {
			all[0].NoteOverload()
			v.Advance(time.Second)
		}
		if got, _ := all[1].Sickness(0); got != step.want {
			t.Errorf("after %v: got %q, want %q", step.until, got, step.want)
		}
	}
}
