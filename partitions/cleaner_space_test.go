package partitions

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal"
)

const (
	smallReserve = 2 << 20
	valueBytes   = 100 << 10
)

// smallDisk has a size, of which the files in a directory take their share. It notes how little was ever free.
type smallDisk struct {
	wal.Disk
	dir         string
	size, least atomic.Int64
}

func (d *smallDisk) used() (n int64) {
	_ = filepath.WalkDir(d.dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && e.Name() != "ballast" {
			if info, err := e.Info(); err == nil {
				n += info.Size()
			}
		}
		return nil
	})
	return n
}

func (d *smallDisk) Space(string) (free, total int64, err error) {
	total = d.size.Load()
	free = total - d.used()
	d.least.Store(min(d.least.Load(), free))
	return free, total, nil
}

// crowdedNode has one compacted partition, with segments of 15 values.
type crowdedNode struct {
	*node
	disk   *smallDisk
	p      msg.Partition
	config msg.TopicConfig
	ahead  atomic.Int64 // of the store's clock
}

// startCrowdedNode writes a value for each key, and then shrinks the disk until free bytes are left. The cleaner is not running yet.
func startCrowdedNode(t *testing.T, free int64, keys ...[]string) *crowdedNode {
	t.Helper()
	return startIdlingCrowdedNode(t, 0, free, keys...)
}

func startIdlingCrowdedNode(t *testing.T, idleAfter time.Duration, free int64, keys ...[]string) *crowdedNode {
	t.Helper()
	dir := scratch.Dir(t)
	n := &crowdedNode{disk: &smallDisk{Disk: wal.RealDisk(), dir: dir}, config: *compacted()}
	n.disk.size.Store(1 << 30)
	store, err := wal.OpenStore(wal.Options{Dir: dir, Disk: n.disk, Reserve: smallReserve, SegmentBytes: 15 * valueBytes,
		Now:            func() time.Time { return time.Now().Add(time.Duration(n.ahead.Load())) },
		CommitLogBytes: -1, Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	n.node = &node{t: t, dir: dir, sys: actors.NewSystem(actors.Options{Node: 1, Log: zerolog.Nop()}), store: store,
		watch: leaders.NewWatch(clock.System())}
	n.host = NewHost(HostOptions{System: n.sys, Store: store, Node: 1, Log: zerolog.Nop(), LeadershipChanged: n.leadershipChanged,
		IdleAfter: idleAfter})
	t.Cleanup(n.stop)
	n.p, n.config.SegmentBytes = n.lead(0), 1<<30
	n.configure()
	keepOpen := &n.p.(*hosted).cleaning // a log that is opened again may begin a new segment
	keepOpen.Store(true)
	for _, key := range slices.Concat(keys...) {
		mustAppend(t, n.p, keyed(key, strings.Repeat("x", valueBytes)))
	}
	keepOpen.Store(false)
	n.leave(free)
	return n
}

func (n *crowdedNode) leave(free int64) {
	n.disk.size.Store(n.disk.used() + free)
	n.disk.least.Store(free)
	n.ahead.Add(int64(time.Second)) // so that the store reads the free space again
}

func (n *crowdedNode) configure() {
	if err := n.p.Post(&msg.Configure{Config: new(n.config)}); err != nil {
		n.t.Fatal(err)
	}
}

func (n *crowdedNode) startCleaner() {
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, Pause: 10 * time.Millisecond})
	n.configure() // reports the log to the new cleaner
}

func (n *crowdedNode) hasRoom() bool {
	n.ahead.Add(int64(time.Second))
	return n.store.Room(1) == nil
}

// watchSpace does what the node does twice a second. It returns the number of logs that may have something to free.
func (n *crowdedNode) watchSpace() (logs int) {
	if n.store.LowOnSpace() {
		n.host.CompactForSpace(func(string) bool { logs++; return true }, func(string) bool { logs++; return n.store.OutOfSpace() })
	}
	return logs
}

func (n *crowdedNode) segments() []wal.Segment { return n.p.View().(*view).files().Segments() }

// cycling returns count keys, which repeat after some.
func cycling(prefix string, different, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprint(prefix, i%different))
	}
	return keys
}

func countKeys(t *testing.T, v msg.View) int {
	t.Helper()
	keys := map[string]bool{}
	for _, r := range recordsOf(t, v) {
		keys[r[:strings.IndexByte(r, '=')]] = true
	}
	return len(keys)
}

// What remains of all segments together is more than the reserve. An earlier view keeps the garbage collector from freeing any.
func TestFullDiskIsCompactedOneSegmentAtATime(t *testing.T) {
	var keys [][]string
	for segment := range 8 {
		keys = append(keys, cycling(fmt.Sprint(segment, "-"), 5, 15))
	}
	n := startCrowdedNode(t, smallReserve, keys...)
	earlier := n.p.View()
	n.config.MinDirtyRatio = 1
	n.startCleaner()
	poll.Until(t, "a pass is complete", func() bool { return n.host.Stats().Cleanings > 0 && n.hasRoom() })
	if got, want := n.disk.least.Load(), int64(smallReserve/4); got < want {
		t.Errorf("got %d free bytes at one time, want at least %d", got, want)
	}
	if got := n.host.Stats().CleaningFailures; got > 0 {
		t.Errorf("got %d failed passes, want none", got)
	}
	for name, v := range map[string]msg.View{"earlier": earlier, "current": n.p.View()} {
		if got := countKeys(t, v); got != 40 {
			t.Errorf("the %s view: got %d keys, want 40", name, got)
		}
		if _, err := v.OffsetForTime(0, msg.ReadUncommitted); err != nil {
			t.Errorf("the %s view: searching by time: %v", name, err)
		}
	}
}

// All but one value of the first segment remain, and none of the next ones.
func TestSegmentThatDoesNotFitIsSkippedWithoutHarmToWriters(t *testing.T) {
	n := startCrowdedNode(t, smallReserve+2200<<10, cycling("a", 14, 15), cycling("b", 1, 46))
	n.startCleaner()
	poll.Until(t, "a pass is complete", func() bool { return n.host.Stats().Cleanings > 0 })
	if got := n.disk.least.Load(); got <= smallReserve || n.host.Stats().CleaningFailures == 0 {
		t.Errorf("got %d free bytes at one time and %+v, want more than the reserve and a failed pass", got, n.host.Stats())
	}
	if got := countKeys(t, n.p.View()); got != 15 {
		t.Errorf("got %d keys, want 15", got)
	}
}

func TestCompactionThatCannotRunIsListedUntilItCan(t *testing.T) {
	n := startCrowdedNode(t, smallReserve+valueBytes/2, cycling("a", 1, 31)) // too little for a value, but not for a byte
	n.config.MinCompactionLag = 100 * 365 * 24 * time.Hour
	n.startCleaner()
	poll.Until(t, "it is held back", func() bool { return len(n.host.Holdups(CompactionHeldBack)) == 1 })
	n.leave(smallReserve / 8)
	n.config.MinCompactionLag = 0
	n.configure()
	poll.Until(t, "it lacks room", func() bool { return len(n.host.Holdups(CompactionLacksRoom)) == 1 })
	n.leave(smallReserve)
	poll.Until(t, "nothing is listed", func() bool {
		return n.hasRoom() && len(n.host.Holdups(CompactionLacksRoom))+len(n.host.Holdups(CompactionHeldBack)) == 0
	})
}

func TestFullDiskEndsActiveSegmentOfCompactedLog(t *testing.T) {
	n := startCrowdedNode(t, smallReserve, cycling("a", 1, 14))
	n.startCleaner()
	if err := n.p.Post(&msg.Retain{}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "there is room", n.hasRoom)
}

func TestReplacedFilesStayUntilRestorePointHasReadThem(t *testing.T) {
	n := startCrowdedNode(t, smallReserve, cycling("a", 1, 46))
	pinned := make(chan struct{})
	q := &msg.PinLog{}
	q.Done = func(error) { close(pinned) }
	if err := n.p.Post(q); err != nil {
		t.Fatal(err)
	}
	await(t, pinned, "the pin")
	earlier := n.p.View().(*view).files()
	n.startCleaner()
	poll.Until(t, "a pass has ended", func() bool { s := n.host.Stats(); return s.Cleanings+s.CleaningFailures > 0 })
	frames := 0
	for _, err := range earlier.Frames(0, 46) {
		if err != nil {
			t.Fatal(err)
		}
		frames++
	}
	if frames != 46 {
		t.Errorf("got %d frames, want 46", frames)
	}
	q.Log.Release()
	poll.Until(t, "there is room", n.hasRoom)
	runtime.KeepAlive(earlier)
}

// The disk has room for a byte, but not for a value.
func TestFullDiskOpensIdleLogOnlyWhileItHasSomethingToFree(t *testing.T) {
	n := startIdlingCrowdedNode(t, shortly, smallReserve+valueBytes/2, cycling("a", 1, 14))
	n.awaitIdle(n.p)
	n.startCleaner()
	poll.Until(t, "the log is compacted", func() bool { n.watchSpace(); return n.p.View().State().Size < 2*valueBytes })
	n.awaitIdle(n.p)
	n.leave(smallReserve)
	if got := n.watchSpace(); got > 0 {
		t.Errorf("got %d logs to check, want none", got)
	}
}

func TestDiskThatIsLowOnSpaceIsCompactedEarlyAndKeepsActiveSegment(t *testing.T) {
	n := startCrowdedNode(t, 1<<29, cycling("a", 1, 15+14))
	n.config.MinDirtyRatio = 1
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, Pause: time.Hour})
	never := func(string) bool { return false }
	poll.Until(t, "the log was checked", func() bool {
		n.configure()
		n.host.CompactForSpace(never, never)
		return n.p.(*hosted).hasSpareFiles.Load()
	})
	n.leave(2*smallReserve + valueBytes*5)
	poll.Until(t, "a pass is complete", func() bool { n.watchSpace(); return n.host.Stats().Cleanings > 0 })
	if got := n.segments(); len(got) != 2 || got[1].Bytes < 14*valueBytes {
		t.Errorf("got the segments %+v, want a compacted one, and the active one with 14 values", got)
	}
}

func TestSegmentsAreJoinedOnlyUpToWhatFullDiskCanRewrite(t *testing.T) {
	n := startCrowdedNode(t, 1<<29, cycling("a", 46, 46))
	n.startCleaner()
	poll.Until(t, "a pass is complete", func() bool { return n.host.Stats().Cleanings > 0 })
	for _, s := range n.segments() {
		if s.Bytes > smallReserve {
			t.Errorf("got a segment of %d bytes, want at most the reserve of %d", s.Bytes, smallReserve)
		}
	}
}

// What remains of the first segment doesn't fit, and the smallest key map is full before the overwritten values begin.
func TestCompactionContinuesBehindSkippedSegmentAndFullKeyMap(t *testing.T) {
	n := startCrowdedNode(t, smallReserve*3/4, []string{"a0"}, cycling("a", 14, 14), cycling("b", 60, 60), cycling("c", 1, 46))
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1, Pause: 10 * time.Millisecond})
	n.configure()
	poll.Until(t, "there is room", n.hasRoom)
	if got := countKeys(t, n.p.View()); got != 75 || n.host.Stats().CleaningFailures == 0 {
		t.Errorf("got %d keys and %+v, want 75 and a failed pass", got, n.host.Stats())
	}
}
