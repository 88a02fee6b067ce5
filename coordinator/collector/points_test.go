package collector

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/coordinator/points"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// pointWorld takes a point every six hours, and keeps it for two days. Its partition never changes.
type pointWorld struct {
	*world
	written map[string]writeRoot
	// copies counts the uploads that built on no earlier one.
	copies    int
	compacted int64
	// fails is called with each effect.
	fails func(effect any) bool
}

func newPointWorld(t *testing.T) *pointWorld {
	w := &pointWorld{world: newWorld(t), written: map[string]writeRoot{}, fails: func(any) bool { return false }}
	w.now = w.now.Add(day)
	w.core.schedule = schedule{PointSchedule: configs.PointSchedule{Interval: 6 * time.Hour, Retention: 2 * day}, trustsClock: true}
	w.before = func(effect any) error {
		if w.fails(effect) {
			return errors.New("it has failed")
		}
		return w.performForPoints(effect)
	}
	return w
}

func (w *pointWorld) performForPoints(effect any) error {
	switch e := effect.(type) {
	case listPoints:
		*e.into = w.declared()
	case readPoint:
		root := w.written[e.declared.ID]
		if !slices.Contains(w.keys, root.point.Root) {
			return e.audit.losePoint(root.point.Root, false, objects.ErrNotFound)
		}
		e.visit(*root.point, &points.Root{Partitions: root.partitions})
	case *barrier:
		for _, id := range slices.Concat(e.stages...) {
			e.leaders[id] = 1
		}
	case uploadPoint:
		q := e.requests[1]
		entry := q.Earlier[0]
		if entry.Remote == nil {
			key := remote.Key{Topic: entry.ID.Topic, Sequence: uint64(q.Time)}.String()
			entry.Remote, entry.Origin.Since, entry.Compacted = &msg.RemoteLog{Manifest: key}, q.Time, w.compacted
			w.keys, w.copies = append(w.keys, key), w.copies+1
		}
		q.Ended = []msg.UploadedPartition{{Entry: entry}}
	case writeRoot:
		e.point.RootSize, w.written[e.point.ID], w.keys = 1, e, append(w.keys, e.point.Root)
	case declare:
		w.keys = append(w.keys, points.Prefix+e.point.ID)
	}
	return nil
}

func (w *pointWorld) declared() (all []points.Declaration) {
	for _, key := range w.keys {
		if id, ok := strings.CutPrefix(key, points.Prefix); ok {
			all = append(all, points.Declaration{ID: id, Time: time.UnixMilli(w.written[id].point.Time)})
		}
	}
	return all
}

func (w *pointWorld) alter(change func(*msg.CollectorState)) {
	state := w.image.Collector()
	change(&state)
	w.perform(commit{state: state})
}

func is[E any](effect any) bool {
	_, ok := effect.(E)
	return ok
}

// Each case begins with four points, and runs for four days, in which sixteen are due.
func TestPointsAreTakenAndExpire(t *testing.T) {
	for name, c := range map[string]struct {
		change         func(*pointWorld)
		points, copies int
	}{
		"as configured":                {func(*pointWorld) {}, 11, 1},
		"the newest stays":             {func(w *pointWorld) { w.core.schedule.Interval = 0 }, 1, 1},
		"none expires by a bad clock":  {func(w *pointWorld) { w.core.schedule.trustsClock = false }, 20, 1},
		"none expires during a drill":  {func(w *pointWorld) { w.keys = append(w.keys, claimsPrefix+"drill") }, 20, 1},
		"a stalled round is cancelled": {func(w *pointWorld) { w.fails = is[report] }, 20, 1},
		"no round before a declaration": {func(w *pointWorld) {
			w.fails = is[declare]
		}, 4, 1},
		"a restored cluster changes nothing": {func(w *pointWorld) {
			w.alter(func(s *msg.CollectorState) { s.RestoredFrom, s.Suspended = "p", "restored" })
		}, 4, 1},
		"a lost object is replaced once": {func(w *pointWorld) {
			w.perform(remove{[]string{w.written[w.declared()[0].ID].partitions[0].Remote.Manifest}})
		}, 11, 2},
		"a point that was deleted is no base": {func(w *pointWorld) {
			w.perform(remove{[]string{points.Prefix + w.image.Collector().Point.ID}})
		}, 11, 2},
		"erased values leave the store": {func(w *pointWorld) {
			w.compacted, w.written[w.image.Collector().Point.ID].partitions[0].Compacted = 1, 1
		}, 11, 3},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPointWorld(t)
			w.run(day - 2*time.Hour)
			c.change(w)
			w.run(4 * day)
			if got := len(w.declared()); got != c.points || w.copies != c.copies {
				t.Errorf("got %d points and %d full copies, want %d and %d", got, w.copies, c.points, c.copies)
			}
		})
	}
}

func TestUploadsOutliveAFailedAttemptButNoMarkOfAnother(t *testing.T) {
	w := newPointWorld(t)
	w.fails = is[writeRoot]
	w.run(3*day - 6*time.Hour)
	w.wantObjects(w.core.entries[w.leader.ID].Remote.Manifest)
	if w.copies != 1 || w.core.stats.PointFailures < 2 {
		t.Fatalf("got %d copies in %d attempts, want one in several", w.copies, w.core.stats.PointFailures)
	}
	w.fails = func(effect any) bool {
		if is[writeRoot](effect) && w.copies == 1 { // another controller marks
			w.alter(func(s *msg.CollectorState) { s.Marks++ })
		}
		return false
	}
	w.run(2 * time.Hour)
	if got := len(w.declared()); w.copies != 2 || got != 1 {
		t.Errorf("got %d copies and %d points, want 2 and 1", w.copies, got)
	}
}

func TestPointFailsIfATopicHasMissedItsBarrier(t *testing.T) {
	w := newPointWorld(t)
	attempt := taking{barrier: newBarrier(1, w.image)}
	w.performForPoints(attempt.barrier)
	w.image = metadatatest.From(t, w.image).Topic(msg.TransactionsTopic, msg.TopicID{8}, 1).Image()
	if err := attempt.takeImage(w.image); err == nil || !strings.Contains(err.Error(), msg.TransactionsTopic) {
		t.Errorf("got %v, want an error that names the new coordinator", err)
	}
}

func TestPointContinuesWithoutATopicThatWasDeleted(t *testing.T) {
	w := newPointWorld(t)
	attempt := taking{image: w.image, partitions: []msg.TopicPartition{w.leader.ID}}
	failed := msg.UploadedPartition{Entry: msg.PointPartition{ID: w.leader.ID}, Failure: "its log was closed"}
	if err := attempt.judge(failed, w.image); err == nil {
		t.Error("got no error for a topic that exists")
	}
	w.apply(metadata.TopicDeleted{ID: w.leader.ID.Topic})
	if err := attempt.judge(failed, w.image); err != nil || attempt.image.TopicCount()+len(attempt.partitions) > 0 {
		t.Errorf("got %v and the partitions %v, want a point without the topic", err, attempt.partitions)
	}
}

func TestLostObjectOfAPointIsCounted(t *testing.T) {
	w := newPointWorld(t)
	w.run(3 * day)
	intact := w.core.stats.PointLosses
	w.perform(remove{[]string{w.written[w.declared()[0].ID].partitions[0].Remote.Manifest}})
	w.run(2 * day)
	if got := w.core.stats.PointLosses; intact != 0 || got == 0 {
		t.Errorf("got %d losses and then %d, want none and then some", intact, got)
	}
}

func TestLostRootOfAnOldPointHidesNoOtherLoss(t *testing.T) {
	w := newPointWorld(t)
	w.run(day)
	oldest := w.written[w.declared()[0].ID]
	w.perform(remove{[]string{oldest.point.Root, oldest.partitions[0].Remote.Manifest}})
	w.run(day - 2*time.Hour) // it has not expired
	if got := w.core.stats; !got.PointsCorrupt || w.copies != 2 {
		t.Errorf("got %+v and %d full copies, want corrupt points, and a second copy in place of the lost one", got, w.copies)
	}
	w.run(5 * day)
	if got := w.core.stats; got.PointsCorrupt {
		t.Errorf("after those points have expired: got %+v, want none that is corrupt", got)
	}
}

func TestListedObjectOfAPointIsLostOnlyAfterRepeatedReads(t *testing.T) {
	o, a := Options{Context: t.Context(), Store: emptyStore{}}, &audit{}
	for attempt := 1; attempt <= confirmingReads; attempt++ {
		err := o.readPoint(readPoint{declared: points.Declaration{ID: "p", Size: 100}, audit: a})
		if confirmed := attempt == confirmingReads; (err == nil) != confirmed || a.lostPoint != confirmed {
			t.Errorf("read %d: got %v and lost = %v, want a loss without an error = %v", attempt, err, a.lostPoint, confirmed)
		}
	}
}

type emptyStore struct{ objects.Store }

func (emptyStore) Get(context.Context, string, int64, []byte) error {
	return objects.ErrNotFound
}

func TestLostManifestOfAPointStopsDeletionButNotTheSearchForLosses(t *testing.T) {
	o, e := Options{Context: t.Context(), Store: emptyStore{}}, read{visit: func(string) {}, audit: &audit{listed: new(listing).has}}
	err := o.auditManifest(&running{}, e, remote.Ref{Key: remote.Key{}.String(), Size: 100})
	if err != nil || e.audit.lostManifest == nil {
		t.Errorf("got %v for the step and %v for the round, want an error only for the round", err, e.audit.lostManifest)
	}
}

// staleLeaders names node 1 as every leader.
type staleLeaders struct{ msg.Directory }

func (staleLeaders) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: 1}, true
}

func TestPointNamesTheTopicWhoseOnlyNodeIsDown(t *testing.T) {
	w := newPointWorld(t)
	w.apply(metadata.NodeFenced{Node: 1})
	o := Options{Image: func() *metadata.Image { return w.image }, Directory: staleLeaders{}}
	var got error
	o.runBarrier(newBarrier(1, w.image), func(err error) { got = err })
	if want := "`troupe topic alter t --set restore.points.exclude=true`"; !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got %v, want %s", got, want)
	}
	before := LeaderlessTopics(w.image, o.Directory)
	w.apply(metadata.SetConfig(msg.TopicResource, "t", "restore.points.exclude", "true"))
	if after := LeaderlessTopics(w.image, o.Directory); len(before) != 1 || len(after) != 0 {
		t.Errorf("got %v, and %v after the remedy, want t and then none", before, after)
	}
}
