package collector

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

// newUploadsWorld has a leader in epoch 2, which began at the offset 10 and has uploaded up to 50, and one unused upload.
func newUploadsWorld(t *testing.T, unused remote.Key, end int64) *world {
	unused.Topic = msg.TopicID{7}
	earlier, manifest := remote.Key{Topic: unused.Topic, Term: 1}.String(), remote.Key{Topic: unused.Topic, Term: 2, Sequence: 50}.String()
	w := newWorld(t, manifest, unused.String(), earlier)
	w.ends = map[string]int64{manifest: 50, unused.String(): end, earlier: 5}
	w.leader.Epoch, w.leader.Manifest, w.leader.End = 2, manifest, new(int64(60))
	w.leader.Epochs = []msg.EpochStart{{Epoch: 1}, {Epoch: 2, Offset: 10}}
	return w
}

func TestUploadBeyondItsLogSuspendsDeletion(t *testing.T) {
	for name, c := range map[string]struct {
		unused remote.Key
		end    int64
		want   string
	}{
		"a failed upload":             {remote.Key{Term: 2, Sequence: 60}, 60, ""},
		"a deposed leader's upload":   {remote.Key{Term: 1, Sequence: 10}, 10, ""},
		"a restore point's upload":    {remote.Key{Sequence: 99}, 70, ""},
		"beyond the log":              {remote.Key{Term: 2, Sequence: 70}, 70, "offsets 60 to 69"},
		"a log that has grown beyond": {remote.Key{Term: 1, Sequence: 20}, 20, "offsets 10 to 19"},
	} {
		w := newUploadsWorld(t, c.unused, c.end)
		unused := w.keys[1]
		w.run(3 * day)
		got, kept := w.image.Collector().Suspended, slices.Contains(w.keys, unused)
		if !strings.Contains(got, c.want) || kept != (c.want != "") {
			t.Errorf("%s: got the suspension %q, and the upload kept: %t; want %q", name, got, kept, c.want)
		}
		w.perform(commit{state: w.image.Collector().Adopted()})
		w.run(3 * day)
		w.wantObjects(w.leader.Manifest)
	}
}

func TestLeaderOfAnEarlierReleaseIsNotTakenForAnEmptyLog(t *testing.T) {
	w := newUploadsWorld(t, remote.Key{Term: 2, Sequence: 60}, 60)
	w.leader.End, w.leader.Epochs = nil, nil
	w.run(3 * day)
	w.wantObjects(w.leader.Manifest)
}

func TestSnapshotFromBeforeAnUploadLacksAClaim(t *testing.T) {
	for uploads, want := range []string{"", "unknown claim"} {
		w := newWorld(t)
		w.run(10 * time.Minute)
		snapshot := w.image
		w.core.puts += int64(2 * uploads)
		w.run(10 * time.Minute)
		w.image, w.core = snapshot, core{grace: day, newToken: func() string { return "restarted" }}
		w.run(10 * time.Minute)
		if got := w.image.Collector().Suspended; !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("after %d uploads: got the suspension %q, want %q", uploads, got, want)
		}
	}
}
