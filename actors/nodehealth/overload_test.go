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

func TestAPauseEndsAPeriodOfOverload(t *testing.T) {
	v, all := start(0)
	for _, want := range []time.Duration{time.Minute, time.Second} {
		for range want / time.Second {
			all[0].NoteOverload()
			v.Advance(time.Second)
		}
		got := all[0].OverloadedFor()
		v.Advance(overloadMemory)
		if after := all[0].OverloadedFor(); got != want || after != 0 {
			t.Errorf("got %v, and %v after a pause, want %v and 0", got, after, want)
		}
	}
}

func TestOverloadHidesNoFault(t *testing.T) {
	v, all := start(0, 0, 0)
	all[0].lag = time.Second
	for v.Passed() < 10*time.Second {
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
	for _, paths := range []pathStates{"", pathStates(appendRow(nil, 7, msg.PathSound))} {
		want := report{Status: Status{Overloaded: true}, wall: time.UnixMilli(1), paths: paths}
		if got, _ := decodeReport(want.encode()); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
