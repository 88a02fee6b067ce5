package collector

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// moveController continues with a collector that remembers nothing.
func (w *world) moveController() {
	was := &w.core
	w.core = core{grace: was.grace, newToken: was.newToken,
		schedule: schedule{PointSchedule: was.schedule.PointSchedule, trustsClock: was.schedule.trustsClock}}
}

func TestControllersShareTheGracePeriodWhateverTheirClocks(t *testing.T) {
	w := newWorld(t, keyOf(1), keyOf(2))
	for range 4 {
		w.run(day / 4)
		w.moveController()
		w.now = w.now.Add(7 * day)
	}
	w.wantObjects(keyOf(1), keyOf(2))
	w.leader.Manifest = keyOf(2)
	w.run(day / 4)
	w.wantObjects(keyOf(2))
	if slices.ContainsFunc(w.keys, isResult) {
		t.Errorf("got the keys %v, want no result without garbage", w.keys)
	}
}

func TestGracePeriodBeginsAgainWithoutAUsableResult(t *testing.T) {
	for name, spoil := range map[string]func(*pointWorld){
		"an adoption":   func(w *pointWorld) { w.alter(func(s *msg.CollectorState) { *s = s.Adopted() }) },
		"a lost result": func(w *pointWorld) { w.fails = is[readResult] },
		"a controller of an earlier release": func(w *pointWorld) {
			w.alter(func(s *msg.CollectorState) { s.Claims = append(s.Claims, "0123456789abcdef") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPointWorld(t)
			w.keys, w.core.schedule.Interval = []string{keyOf(1)}, 0
			w.run(day - time.Hour)
			spoil(w)
			w.moveController()
			w.run(day)
			w.wantObjects(keyOf(1))
			w.run(time.Hour)
			w.wantObjects()
		})
	}
}

func TestNewControllerExpiresNoPointOnItsOwnWord(t *testing.T) {
	w := newPointWorld(t)
	w.run(4*day - time.Hour)
	oldest := w.declared()[0]
	w.moveController()
	w.run(day - time.Hour)
	if got := w.declared()[0]; got != oldest {
		t.Errorf("got the oldest point %s, want %s", got.ID, oldest.ID)
	}
}
