package nodehealth

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// The machines have no links with pings, so their paths are judged like those over a third node.
func TestOnlyTheNetworksOwnFaultsAreASickness(t *testing.T) {
	relink := func(all []*machine) {
		for _, other := range all[1:] {
			all[0].Linked(other.node)
			other.Linked(0)
		}
	}
	pause := func(m *machine) { m.network.checked = m.network.checked.Add(-time.Second) }
	for name, tt := range map[string]struct {
		each func(second int, all []*machine)
		want msg.Sickness
	}{
		"slow":              {func(_ int, all []*machine) { all[0].lag = time.Second }, msg.BrokenNetwork},
		"flapping":          {func(_ int, all []*machine) { relink(all) }, msg.BrokenNetwork},
		"overloaded":        {func(_ int, all []*machine) { all[0].NoteOverload(); all[0].lag = time.Second }, msg.BrokenNetwork},
		"others overloaded": {func(_ int, all []*machine) { all[1].NoteOverload(); all[2].NoteOverload(); relink(all) }, msg.BrokenNetwork},
		"distant":           {func(_ int, all []*machine) { all[0].lag = 500 * time.Millisecond }, 0},
		"others down":       {func(s int, all []*machine) { all[1].down, all[2].down = s < 8, s < 8 }, 0},
		"starved":           {func(_ int, all []*machine) { pause(all[0]); relink(all) }, 0},
		"others starved":    {func(_ int, all []*machine) { pause(all[1]); pause(all[2]); relink(all) }, 0},
	} {
		v, all := start(0, 0, 0)
		v.Advance(5 * time.Second)
		for second := range 12 {
			tt.each(second, all)
			v.Advance(time.Second)
		}
		if got, _ := all[1].Sickness(0); got != tt.want || !all[1].Fit(2) {
			t.Errorf("%s: got %q, and another node is fit: %t, want %q and true", name, got, all[1].Fit(2), tt.want)
		}
	}
}

func TestNodeLacksTheStoreOnlyWhileAnotherReachesIt(t *testing.T) {
	errDown := errors.New("down")
	for otherGets, want := range map[error]msg.Sickness{nil: msg.NoObjectStore, errDown: 0} {
		v, all := start(0, 0)
		_ = all[1].ProbeStore(func() error { return nil })
		_ = all[0].ProbeStore(func() error { // hangs
			for range 10 {
				v.Advance(time.Second)
				if all[1].StoreInDoubt() {
					_ = all[1].ProbeStore(func() error { return otherGets })
				}
			}
			return errDown
		})
		if got, _ := all[1].Sickness(0); got != want || !all[1].Fit(0) {
			t.Errorf("the other gets %v: got %q, and fit for other partitions: %t, want %q and true", otherGets, got, all[1].Fit(0), want)
		}
	}
}

func TestReportCarriesPathsWholeOrNotAtAll(t *testing.T) {
	want := report{Status: Status{Stalled: true, StoreWorks: true, Defects: 1}, wall: time.UnixMilli(1), resuming: true,
		paths: pathStates(appendRow(nil, 7, msg.PathFaulty))}
	frame := want.encode()
	if got, _ := decodeReport(append(frame, "\x00\x00\x00\x00later fields"...)); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for n := range frame {
		if got, _ := decodeReport(frame[:n]); got.paths != "" {
			t.Errorf("got the paths %q from %d bytes, want none", got.paths, n)
		}
	}
}
