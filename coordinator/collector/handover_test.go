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

// The original may want to keep what was due when its disks were copied, and shows itself only with its next claim.
func TestCopyDeletesNothingBeforeARunningOriginalHasClaimed(t *testing.T) {
	w := newPointWorld(t)
	w.run(3*day + 12*time.Hour)
	w.keys = append(w.keys, keyOf(1))
	w.moveController()
	w.run(day)
	w.fails = is[report]
	w.run(day)
	oldest := w.declared()[0]
	w.fails = func(any) bool { return false }
	w.moveController()
	w.run(w.core.claimInterval() + 6*time.Minute)
	w.keys = append(w.keys, claimsPrefix+"original")
	w.run(day)
	if got, kept := w.declared()[0], slices.Contains(w.keys, keyOf(1)); got != oldest || !kept {
		t.Errorf("got the oldest point %s and the object kept %t, want %s and true", got.ID, kept, oldest.ID)
	}
}

func TestPointDoesNotBuildOnAKnownLoss(t *testing.T) {
	for name, meanwhile := range map[string]func(*pointWorld){
		"the controller moves": (*pointWorld).moveController,
		"the next round begins": func(w *pointWorld) {
			for w.core.round == nil {
				w.run(time.Minute)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPointWorld(t)
			w.run(time.Hour)
			w.keys, w.core.schedule.Interval = append(w.keys, keyOf(1)), 0
			w.perform(remove{[]string{w.written[w.declared()[0].ID].partitions[0].Remote.Manifest}})
			w.run(day + time.Hour)
			meanwhile(w)
			w.core.schedule.Interval = day
			w.run(time.Hour)
			if got := len(w.declared()); got != 2 || w.copies != 2 {
				t.Errorf("got %d points and %d whole uploads, want 2 and 2", got, w.copies)
			}
		})
	}
}
