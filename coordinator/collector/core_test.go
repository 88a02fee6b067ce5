package collector

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

const day = 24 * time.Hour

// world carries out the steps of a core, for one partition whose manifest lists nothing. test/brokersim has the rules that need a cluster.
type world struct {
	*testing.T
	core    core
	now     time.Time
	image   *metadata.Image
	keys    []string
	leader  msg.ObjectReport
	results map[string]result
	// ends has the offset after the last record of a key.
	ends map[string]int64
	// before is called with each effect, and may make it fail.
	before func(effect any) error
}

func keyOf(sequence int) string {
	return remote.Key{Topic: msg.TopicID{7}, Sequence: uint64(sequence)}.String()
}

func newWorld(t *testing.T, keys ...string) *world {
	w := &world{T: t, now: time.Unix(0, 0), keys: keys, before: func(any) error { return nil }}
	w.core = core{grace: day, newToken: func() string { return fmt.Sprintf("%016d", w.image.Collector().Version) }}
	w.leader.ID.Topic, w.results = msg.TopicID{7}, map[string]result{}
	w.image = metadatatest.New(t).Topic("t", w.leader.ID.Topic, 1).Image()
	return w
}

func (w *world) apply(records ...metadata.Record) {
	w.image = metadatatest.From(w, w.image).Apply(records...).Image()
}

func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); w.now = w.now.Add(time.Minute) {
		if s := w.core.next(w.now, w.image); s != nil {
			err := w.before(s.effect)
			if err == nil {
				w.perform(s.effect)
			}
			_ = w.core.finish(s, err, w.now) // only for the log
		}
	}
}

func (w *world) perform(effect any) {
	switch e := effect.(type) {
	case commit:
		e.state.Version++
		w.apply(metadata.CollectorChanged{CollectorState: e.state})
	case put:
		w.keys = append(w.keys, e.key)
	case list:
		for _, key := range w.keys {
			if strings.HasPrefix(key, e.prefix) {
				e.visit(objects.Info{Key: key})
			}
		}
	case report:
		e.visit(w.leader)
	case read:
		for _, m := range e.manifests {
			e.visit(m.Key)
		}
	case readEnds:
		for i, s := range e.suspects {
			e.into[i] = w.ends[s.stored.Key]
		}
	case writeResult:
		w.keys, w.results[e.stored.Key] = append(w.keys, e.stored.Key), *e.result
	case readResult:
		*e.into = w.results[e.stored.Key]
	case remove:
		w.keys = slices.DeleteFunc(w.keys, func(key string) bool { return slices.Contains(e.keys, key) })
	}
}

func (w *world) wantObjects(want ...string) {
	w.Helper()
	got := slices.DeleteFunc(slices.Clone(w.keys), func(key string) bool { return strings.HasPrefix(key, claimsPrefix) || isResult(key) })
	if !slices.Equal(got, want) {
		w.Fatalf("got the objects %v, want %v", got, want)
	}
}

func TestOnlyWhatTwoRoundsFindUnusedIsDeleted(t *testing.T) {
	w := newWorld(t, keyOf(1), keyOf(2), keyOf(2)+"-partial1", "notes")
	w.run(day)
	w.wantObjects(keyOf(1), keyOf(2), keyOf(2)+"-partial1", "notes")
	w.leader.Manifest = keyOf(1) // as after a rollback that nothing has noticed
	w.run(time.Hour)
	w.wantObjects(keyOf(1), "notes")
	if got, want := w.core.statsAt(w.now), (Stats{Deleted: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestObjectOfALaterEpochIsBlamedOnACopyThatHasClaimed(t *testing.T) {
	later := remote.Key{Topic: msg.TopicID{7}, Term: 2}.String()
	for want, written := range map[string][]string{"claims/drill": {claimsPrefix + "drill", later}, "rolled back": {later}} {
		w := newWorld(t)
		w.before = func(effect any) error {
			if l, ok := effect.(list); ok && l.prefix == "" {
				w.keys = append(w.keys, written...)
			}
			return nil
		}
		w.run(3 * day)
		w.wantObjects(later)
		if got := w.image.Collector().Suspended; !strings.Contains(got, want) {
			t.Errorf("got the reason %q, want it to contain %q", got, want)
		}
	}
}

func TestClaimAtTheLastMomentPreventsDeletion(t *testing.T) {
	w := newWorld(t, keyOf(1))
	w.run(day)
	w.before = func(effect any) error {
		if _, ok := effect.(read); ok {
			w.keys = append(w.keys, claimsPrefix+"rival")
		}
		return nil
	}
	w.run(3 * day)
	w.wantObjects(keyOf(1))
	if got := w.image.Collector().Suspended; !strings.Contains(got, "claims/rival") {
		t.Errorf("got the reason %q, want the rival's claim", got)
	}
}

func TestClusterThatCannotDeleteKeepsClaiming(t *testing.T) {
	w := newWorld(t, keyOf(1), claimsPrefix+"rival")
	w.before = func(effect any) error {
		if _, ok := effect.(remove); ok {
			return errors.New("access denied")
		}
		return nil
	}
	w.perform(commit{state: w.image.Collector().Adopted()})
	w.run(day)
	if s := w.image.Collector(); len(w.keys) < 20 || s.Suspended == "" {
		t.Errorf("got %d keys and %+v, want hourly claims and a suspension", len(w.keys), s)
	}
}

func TestLeaderThatMayLackItsManifestHoldsUpTheRound(t *testing.T) {
	w := newWorld(t, keyOf(1))
	w.leader.Upload = fmt.Sprintf("%x/0/", w.leader.ID.Topic[:])
	w.run(3 * day)
	w.wantObjects(keyOf(1))
	if got := w.core.statsAt(w.now); got.Overdue != 3*day || got.Failures == 0 {
		t.Errorf("got %+v, want failures, and a round that is overdue by three days", got)
	}
}
