package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal"
)

// failingDisk is the real disk, on which syncs and direct writes below one directory can fail.
type failingDisk struct {
	wal.Disk
	broken atomic.Pointer[string]
}

func (d *failingDisk) fails(f *os.File) bool {
	dir := d.broken.Load()
	return dir != nil && strings.HasPrefix(f.Name(), *dir)
}

func (d *failingDisk) Sync(f *os.File) error {
	if d.fails(f) {
		return syscall.EIO
	}
	return d.Disk.Sync(f)
}

func (d *failingDisk) WriteDirect(f *os.File, p []byte, off int64) error {
	if d.fails(f) {
		return syscall.EIO
	}
	return d.Disk.WriteDirect(f, p, off)
}

func (d *failingDisk) SyncAll(*os.File) error { return wal.ErrNoSyncAll }

// produceTo appends a record to a partition.
func produceTo(t *testing.T, c *kgo.Client, partition int32, value string) error {
	t.Helper()
	return produceWithin(t, c, partition, value, patience)
}

func produceWithin(t *testing.T, c *kgo.Client, partition int32, value string, timeout time.Duration) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return c.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: partition, Value: []byte(value)}).FirstErr()
}

// placed returns the partitions of topic t by the name of their directory, as DescribeLogDirs reports them.
func placed(t *testing.T, n *Node) map[string][]int32 {
	t.Helper()
	dirs, err := kadm.NewClient(client(t, n)).DescribeBrokerLogDirs(context.Background(), 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	at := map[string][]int32{}
	for _, d := range dirs.Sorted() {
		if d.Err != nil {
			at[filepath.Base(d.Dir)+" "+d.Err.(*kerr.Error).Message] = nil
			continue
		}
		at[filepath.Base(d.Dir)] = nil
		d.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			if p.Topic == "t" && !p.IsFuture {
				at[filepath.Base(d.Dir)] = append(at[filepath.Base(d.Dir)], p.Partition)
			}
		})
	}
	return at
}

func get(t *testing.T, n *Node, path string) (status int, body string) {
	t.Helper()
	resp, err := http.Get("http://" + n.HTTPAddr() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func TestFailedDirectoryTakesOnlyItsPartitionsOffline(t *testing.T) {
	t.Parallel()
	base := t.TempDir()
	disk := &failingDisk{Disk: wal.RealDisk()}
	o := options(t, filepath.Join(base, "a"))
	o.OtherDirs, o.Disk = []string{filepath.Join(base, "b")}, disk
	n := start(t, o)
	createTopic(t, n, "t", 6)
	c := client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range int32(6) {
		if err := produceTo(t, c, p, fmt.Sprint("before ", p)); err != nil {
			t.Fatal(err)
		}
	}
	at := placed(t, n)
	if len(at["a"]) != 3 || len(at["b"]) != 3 {
		t.Fatalf("the partitions are placed as %v, want 3 in each directory", at)
	}
	disk.broken.Store(&o.OtherDirs[0])
	if err := produceWithin(t, c, at["b"][0], "lost", 2*time.Second); err == nil {
		t.Error("a record on the broken disk was acknowledged")
	}
	for _, p := range at["a"] {
		if err := produceTo(t, c, p, fmt.Sprint("after ", p)); err != nil {
			t.Errorf("partition %d is on the good disk: %v", p, err)
		}
	}
	if now := placed(t, n); len(now["a"]) != 3 || len(now) != 2 {
		t.Errorf("DescribeLogDirs says %v", now)
	} else if _, reported := now["b KAFKA_STORAGE_ERROR"]; !reported {
		t.Errorf("DescribeLogDirs says %v, want KAFKA_STORAGE_ERROR for b", now)
	}
	if status, text := get(t, n, "/readyz"); status != http.StatusOK || !strings.Contains(text, o.OtherDirs[0]+" is offline") ||
		!strings.Contains(text, "3 of 7 partitions") {
		t.Errorf("/readyz says %d %s, want it ready, with the failed directory and its 3 partitions", status, text)
	}
	if _, text := get(t, n, "/metrics"); !strings.Contains(text, `troupe_directory_online{directory="`+o.OtherDirs[0]+`"} 0`) {
		t.Error("the metrics don't show the failed directory")
	}
	_ = n.Stop(context.Background()) // the broken disk can't be synced
	disk.broken.Store(nil)
	n = start(t, o)
	missing := map[string]bool{}
	for p := range int32(6) {
		missing[fmt.Sprint("before ", p)] = true
		if slices.Contains(at["a"], p) {
			missing[fmt.Sprint("after ", p)] = true
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	reader := client(t, n, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for len(missing) > 0 && ctx.Err() == nil { // the record that was not acknowledged may be there, too
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
	}
	if len(missing) > 0 {
		t.Errorf("after a restart with a working disk, the acknowledged records %v are missing", missing)
	}
}

// The partitions in the directory are not lost: they are back when the file is.
func TestDirectoryWithoutIdentityIsOffline(t *testing.T) {
	base := t.TempDir()
	o := options(t, filepath.Join(base, "a"))
	o.OtherDirs = []string{filepath.Join(base, "b")}
	n := start(t, o)
	createTopic(t, n, "t", 2)
	c := client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := errors.Join(produceTo(t, c, 0, "first"), produceTo(t, c, 1, "first")); err != nil {
		t.Fatal(err)
	}
	at := placed(t, n)
	if len(at["a"]) != 1 || len(at["b"]) != 1 {
		t.Fatalf("the partitions are placed as %v, want one in each directory", at)
	}
	stop(t, n)
	path := filepath.Join(o.OtherDirs[0], datadir.IdentityFile)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func() error{
		"missing": func() error { return os.Remove(path) },
		"damaged": func() error { return os.WriteFile(path, whole[:len(whole)/2], 0o640) },
	} {
		if err := change(); err != nil {
			t.Fatal(err)
		}
		n = start(t, o)
		c = client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := produceTo(t, c, at["a"][0], name); err != nil {
			t.Errorf("%s: a partition in the first directory: %v", name, err)
		}
		topic, _ := n.image.Load().Topic("t")
		id := msg.TopicPartition{Topic: topic.ID, Partition: at["b"][0]}
		if _, err := n.directories.Open(id.String()); !errors.Is(err, partitions.ErrOffline) {
			t.Errorf("%s: opening a log in the other directory: %v, want ErrOffline", name, err)
		}
		stop(t, n)
		if err := os.WriteFile(path, whole, 0o640); err != nil {
			t.Fatal(err)
		}
	}
	n = start(t, o)
	if err := produceTo(t, client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner())), at["b"][0], "back"); err != nil {
		t.Errorf("with the file in its place: %v", err)
	}
}

func TestReplicaMovesBetweenDirectoriesWhileItIsWritten(t *testing.T) {
	base := t.TempDir()
	o := options(t, filepath.Join(base, "a"))
	n := start(t, o)
	createTopic(t, n, "t", 1)
	stop(t, n)
	o.OtherDirs = []string{filepath.Join(base, "b")} // a second disk for a node that had one
	n = start(t, o)
	c := client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := produceTo(t, c, 0, "0"); err != nil { // a partition has no log before its first record
		t.Fatal(err)
	}
	stopped, written := make(chan struct{}), make(chan int)
	go func() {
		for i := 1; ; i++ {
			select {
			case <-stopped:
				written <- i
				return
			default:
			}
			if err := produceTo(t, c, 0, fmt.Sprint(i)); err != nil {
				t.Errorf("record %d: %v", i, err)
			}
		}
	}()
	admin := kadm.NewClient(client(t, n))
	for _, to := range []string{"a", "b", "a", "b"} {
		req := kadm.AlterReplicaLogDirsReq{}
		req.Add(filepath.Join(base, to), kadm.TopicsSet{"t": {0: {}}})
		moved, err := admin.AlterBrokerReplicaLogDirs(context.Background(), 1, req)
		if err != nil {
			t.Fatal(err)
		}
		moved.Each(func(r kadm.AlterReplicaLogDirsResponse) {
			if r.Err != nil {
				t.Errorf("moving to %s: %v", to, r.Err)
			}
		})
		poll.NoError(t, func() error {
			return poll.Want(len(placed(t, n)[to]) > 0, "the replica does not move to %s: %v", to, placed(t, n))
		})
	}
	close(stopped)
	count := <-written
	stop(t, n)
	for i, v := range values(t, start(t, o), "t", count) {
		if v != fmt.Sprint(i) {
			t.Fatalf("record %d of %d is %q after the moves", i, count, v)
		}
	}
}

func TestDirectoriesOfOtherNodesAreRefused(t *testing.T) {
	base := t.TempDir()
	one := options(t, filepath.Join(base, "1a"))
	one.OtherDirs = []string{filepath.Join(base, "1b")}
	stop(t, start(t, one))
	two := options(t, filepath.Join(base, "2a"))
	two.ID = 2
	stop(t, start(t, two))
	for name, c := range map[string]struct {
		id     int32
		dirs   []string
		reason string
	}{
		"another node's":                    {2, []string{"2a", "1b"}, "belongs to node 1"},
		"another node's first":              {2, []string{"2a", "1a"}, "first data directory of node 1"},
		"its own in the wrong order":        {1, []string{"1b", "1a"}, "name the first one first"},
		"those of a first one that is gone": {1, []string{"new", "1b"}, "the first one is now"},
	} {
		o := options(t, filepath.Join(base, c.dirs[0]))
		o.ID, o.OtherDirs = c.id, []string{filepath.Join(base, c.dirs[1])}
		n, err := Start(context.Background(), o)
		if err == nil {
			err = errors.Join(errors.New("the node started"), n.Stop(context.Background()))
		}
		if !strings.Contains(err.Error(), c.reason) {
			t.Errorf("%s directory: %v, want %q", name, err, c.reason)
		}
	}
}
