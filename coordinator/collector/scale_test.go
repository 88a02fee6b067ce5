package collector

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/remote"
)

// A busy world's partitions stand for 500 each. A step takes a minute there, which stands for 120 ms per batch of requests.
const busyPartitions, busyScale = 20, 500

// newBusyWorld takes hourly points, and keeps them for a week. Each has a new manifest and a new object for every partition.
func newBusyWorld(t *testing.T) *pointWorld {
	w := newPointWorld(t)
	w.core.schedule.Interval, w.core.schedule.Retention = time.Hour, 7*day
	w.image = metadatatest.From(t, w.image).Topic("t", w.leader.ID.Topic, busyPartitions).Image()
	w.before = func(effect any) error {
		switch e := effect.(type) {
		case report:
			for _, id := range e.partitions {
				e.visit(msg.ObjectReport{ID: id})
			}
		case read:
			for _, m := range e.manifests {
				e.visit(objectOf(m.Key))
			}
		case uploadPoint:
			q := e.requests[1]
			for _, entry := range q.Earlier {
				key := remote.Key{Topic: entry.ID.Topic, Partition: entry.ID.Partition, Sequence: uint64(q.Time)}.String()
				entry.Remote, w.keys = &msg.RemoteLog{Manifest: key}, append(w.keys, key, objectOf(key))
				q.Ended = append(q.Ended, msg.UploadedPartition{Entry: entry})
			}
			return nil
		}
		return w.performForPoints(effect)
	}
	return w
}

func objectOf(manifest string) string { return strings.TrimSuffix(manifest, "0") + "1" }

func TestCollectorKeepsUpWithHourlyPointsOfTenThousandPartitions(t *testing.T) {
	long.Test(t)
	const pointKeys = 2*busyPartitions + 2
	for moves, wantDays := range map[bool]int{false: 11, true: 12} {
		w, peak, pause := newBusyWorld(t), 0, time.Duration(0)
		for range 18 {
			w.run(day - time.Hour)
			peak = max(peak, len(w.keys))
			if moves {
				w.moveController()
			}
		}
		declared, stored := w.declared(), map[string]bool{}
		for _, key := range w.keys {
			stored[key] = true
		}
		for i, d := range declared[1:] {
			pause = max(pause, d.Time.Sub(declared[i].Time))
			for _, p := range w.written[d.ID].partitions {
				if key := p.Remote.Manifest; !stored[key] || !stored[objectOf(key)] {
					t.Fatalf("got no %s or not its object, want both for point %s", key, d.ID)
				}
			}
		}
		t.Logf("daily moves %t: at most %d objects, and %v between points", moves, peak*busyScale, pause)
		if want := wantDays * 24 * pointKeys; peak > want || pause >= 2*time.Hour || w.core.stats.PointLosses > 0 {
			t.Errorf("daily moves %t: got %d objects, %v between points and %+v, want at most %d, no skipped point and no loss",
				moves, peak, pause, w.core.stats, want)
		}
	}
}

func TestRoundDeletesTheGarbageOfADayAtAnyScale(t *testing.T) {
	for _, partitions := range []int{10_000, 100_000, 1_000_000} {
		daily := 2 * 24 * partitions
		if got := maxDeletions(9 * daily); got < 2*daily {
			t.Errorf("%d partitions: got %d deletions, want at least %d, to catch up", partitions, got, 2*daily)
		}
	}
}
