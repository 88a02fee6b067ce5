//go:build e2e

package files

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

var topics = []string{"events", "table", "expired"}

// image has the files of all nodes by their paths below the cluster's root, and what clients get from them.
type image struct {
	files map[string][]byte
	want  map[string]table
	ends  map[string]int64
}

// history has the images of one cluster.
type history struct {
	ids             map[string]msg.TopicID
	earlier         []*image
	stopped, killed *image
}

// nameOf returns what the kinds call a file.
func (h *history) nameOf(path string) string {
	for topic, id := range h.ids {
		if strings.Contains(path, id.String()) {
			return topic + "/" + filepath.Base(path)
		}
	}
	return path[len("1/"):]
}

// find returns the path of the first node's file of a kind, or "".
func (h *history) find(img *image, k kind) (found string) {
	pattern := k.pattern()
	for _, path := range slices.Sorted(maps.Keys(img.files)) {
		if path[0] == '1' && (found == "" || !k.oldest) && pattern.MatchString(h.nameOf(path)) {
			found = path
		}
	}
	return found
}

// olderCopy returns what an earlier image has under the file's name, if that differs.
func (h *history) olderCopy(img *image, path string) []byte {
	for _, old := range h.earlier {
		same := h.find(old, kind{path: regexp.QuoteMeta(h.nameOf(path))}) // its log may have moved
		if text, ok := old.files[same]; ok && !bytes.Equal(text, img.files[path]) {
			return text
		}
	}
	return img.files[path]
}

func (c *cluster) restore(t *testing.T, img *image) {
	c.stop(syscall.SIGKILL)
	must(t, os.RemoveAll(c.root))
	for path, text := range img.files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(c.root, path)), 0o750))
		must(t, os.WriteFile(filepath.Join(c.root, path), text, 0o600))
	}
}

// writer makes a history.
type writer struct {
	*history
	t    *testing.T
	c    *cluster
	cl   *kgo.Client
	want map[string]table
}

// writeHistory has every file change between the images: by compaction, retention, transactions, and moves between directories.
func writeHistory(t *testing.T, c *cluster) *history {
	w := &writer{history: &history{ids: map[string]msg.TopicID{"metadata": msg.MetadataTopicID}}, t: t, c: c, want: map[string]table{}}
	w.start()
	w.create("events", nil)
	w.create("table", map[string]*string{"cleanup.policy": new("compact"), "min.cleanable.dirty.ratio": new("0")})
	w.create("expired", nil)
	w.move("events", 0)
	w.move("table", 1)
	for from := 0; from < 20; from += 10 {
		w.produce("events", from, from+5)
		w.earlier = append(w.earlier, w.copyFiles())
		w.produce("events", from+5, from+10)
		w.roll("events")
	}
	w.round(0)
	w.earlier = slices.Insert(w.earlier, 0, w.stop(syscall.SIGTERM))
	w.start()
	w.move("events", 1)
	w.move("expired", 1)
	w.move("table", 0)
	w.round(5)
	w.roll("events")
	for from := 20; from < 50; from += 10 {
		w.produce("events", from, from+10)
		w.produce("table", from, from+10)
		switch from {
		case 20:
			w.earlier = append(w.earlier, w.copyFiles())
		case 30:
			w.stopped = w.stop(syscall.SIGTERM)
			w.start()
		}
	}
	w.killed = w.stop(syscall.SIGKILL)
	return w.history
}

func (w *writer) round(from int) {
	w.abort("events")
	w.deleteBefore("events", int64(from+5))
	w.produce("expired", from, from+5)
	w.deleteBefore("expired", int64(from+5))
	w.roll("expired")
	w.awaitChange(kind{path: `table/\d+-\w+`}, func() {
		w.produce("table", from, from+10)
		w.produce("table", from, from+10)
		w.roll("table")
	})
}

func (w *writer) start() {
	w.c.start(w.t)
	for _, n := range w.c.nodes {
		poll.NoError(w.t, func() error { return n.ready("replicas=in-sync") })
	}
	w.cl = w.c.client(w.t)
}

func (w *writer) stop(signal syscall.Signal) *image {
	want, ends := map[string]table{}, map[string]int64{}
	for _, topic := range topics {
		want[topic] = maps.Clone(w.want[topic])
		poll.NoError(w.t, func() (err error) {
			if err = lead(w.t.Context(), w.cl, topic); err == nil {
				ends[topic], err = listOffset(w.t.Context(), w.cl, topic, -1)
			}
			return err
		})
	}
	w.cl.Close()
	w.c.stop(signal)
	img := w.copyFiles()
	img.want, img.ends = want, ends
	// Nodes write these hints only after a long time, or after corruption.
	segment := w.find(img, kind{path: `events/\d+`, oldest: true})
	img.files[filepath.Join(filepath.Dir(segment), "corrupt")] = []byte(filepath.Base(segment) + " 0\n")
	if img.files["1/a/scrubber.json"] == nil {
		img.files["1/a/scrubber.json"] = []byte("{}\n")
	}
	return img
}

// copyFiles leaves out what is being written or deleted, which no start reads.
func (w *writer) copyFiles() *image {
	img, root := &image{files: map[string][]byte{}}, os.DirFS(w.c.root)
	must(w.t, fs.WalkDir(root, ".", func(path string, _ fs.DirEntry, _ error) error {
		if filepath.Base(path) == "ballast" { // only its size counts
			img.files[path] = make([]byte, 2)
		} else if text, err := fs.ReadFile(root, path); err == nil && !strings.Contains(path, "/trash/") && filepath.Ext(path) != ".tmp" {
			img.files[path] = text
		}
		return nil
	}))
	return img
}

func (w *writer) create(topic string, configs map[string]*string) {
	_, err := franz.CreateTopic(w.t.Context(), w.cl, 1, int16(len(w.c.nodes)), configs, topic)
	must(w.t, err)
	listed, err := kadm.NewClient(w.cl).ListTopics(w.t.Context(), topic)
	must(w.t, err)
	w.ids[topic], w.want[topic] = msg.TopicID(listed[topic].ID), table{}
}

// produce writes each key in an entry of its own.
func (w *writer) produce(topic string, from, to int) {
	for key := from; key < to; key++ {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, key), Value: []byte("value")}
		must(w.t, w.cl.ProduceSync(w.t.Context(), r).FirstErr())
		w.want[topic][string(r.Key)] = r.Offset
	}
}

func (w *writer) abort(topic string) {
	cl, r := w.c.client(w.t, kgo.TransactionalID("t")), &kgo.Record{Topic: topic, Key: []byte("aborted")}
	defer cl.Close()
	must(w.t, cl.BeginTransaction())
	must(w.t, cl.ProduceSync(w.t.Context(), r).FirstErr())
	must(w.t, cl.EndTransaction(w.t.Context(), kgo.TryAbort))
	poll.NoError(w.t, func() error {
		stable, err := kadm.NewClient(cl).ListCommittedOffsets(w.t.Context(), topic)
		if stable[topic][0].Offset <= r.Offset {
			return errors.Join(errors.New("the marker is not written yet"), err)
		}
		return nil
	})
}

func (w *writer) deleteBefore(topic string, offset int64) {
	w.awaitChange(kind{path: topic + `/\d+\.state`}, func() {
		deleted, err := kadm.NewClient(w.cl).DeleteRecords(w.t.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: offset}}})
		must(w.t, errors.Join(err, deleted.Error()))
	})
	maps.DeleteFunc(w.want[topic], func(_ string, at int64) bool { return at < offset })
}

// roll seals the tail.
func (w *writer) roll(topic string) {
	set := func(value string) {
		_, err := kadm.NewClient(w.cl).AlterTopicConfigs(w.t.Context(), []kadm.AlterConfig{{Name: "segment.ms", Value: &value}}, topic)
		must(w.t, err)
	}
	set("1")
	w.awaitFile(kind{path: topic + `/\d+`}, func(_ string, text []byte) bool { return len(text) == 0 })
	set("3600000")
}

// move moves the first node's log to one of its directories.
func (w *writer) move(topic string, dir int) {
	n := w.c.nodes[0]
	_, err := kadm.NewClient(w.cl).AlterBrokerReplicaLogDirs(w.t.Context(), 1, kadm.AlterReplicaLogDirsReq{n.dirs[dir]: {topic: {0: {}}}})
	must(w.t, err)
	poll.NoError(w.t, func() error {
		if _, err := os.Stat(filepath.Join(n.dirs[1-dir], "partitions", w.ids[topic].String()+"-0")); err == nil {
			return fmt.Errorf("%s has not moved", topic)
		}
		return nil
	})
}

// awaitChange calls do, and waits for a new file of a kind.
func (w *writer) awaitChange(k kind, do func()) {
	before := w.find(w.copyFiles(), k)
	do()
	w.awaitFile(k, func(path string, _ []byte) bool { return path != before })
}

func (w *writer) awaitFile(k kind, ok func(path string, text []byte) bool) {
	poll.NoError(w.t, func() error {
		img := w.copyFiles()
		if path := w.find(img, k); path == "" || !ok(path, img.files[path]) {
			return fmt.Errorf("got %q, want another file that matches %s", path, k.path)
		}
		return nil
	})
}
