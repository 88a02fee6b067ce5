package wal

import (
	"io"
	"os"
	"testing"
	"time"
)

// A consumer that has read to the end of a file finds the beginning of the next one in the page cache. Before, that would be too
// early.
func TestReadPrefetchesNextFile(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	for file := range int64(2) {
		appendLarge(t, l, 4*file)
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	syncLog(t, l, nil)
	isCached := uncacheBeginning(t, l.sealed[1].seg)
	readFrom(t, l, 0, 1)
	time.Sleep(20 * time.Millisecond) // the kernel reads in the background
	if isCached() {
		t.Error("the next file was read ahead after the first record of this one")
	}
	readFrom(t, l, 0, 1<<20)
	if !becomesTrue(isCached) {
		t.Error("the next file was not read ahead")
	}
}

func TestReadAtEndOfLogPrefetchesNothing(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	appendLarge(t, l, 0)
	syncLog(t, l, nil)
	isCached := uncacheBeginning(t, l.tail.seg)
	readFrom(t, l, 3, 1<<20)
	time.Sleep(20 * time.Millisecond)
	if isCached() {
		t.Error("the beginning of the file was read")
	}
}

func TestOldDataIsReadAheadOnlyWithoutALightClient(t *testing.T) {
	l := newFollowerLog(t, 64*mib)
	for range 512 {
		appendTo(t, l.Log, recordsFrame(1, l.NextOffset(), 1, 1, make([]byte, 16<<10)))
	}
	syncLog(t, l.Log, nil)
	lightClient(t, l.store)
	uncacheBeginning(t, l.tail.seg)
	f, err := os.Open(l.tail.seg.path())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var readUpTo int64
	isReadAhead := func() bool {
		const slack = 128 << 10 // a read begins and ends at the index's points
		cached, err := hasCached(f, readUpTo+slack, l.tail.end)
		if err != nil {
			t.Fatal(err)
		}
		return cached
	}
	readFrom(t, l.Log, 0, mib/2)
	readUpTo = mib / 2
	if isReadAhead() {
		t.Fatal("got read-ahead beside a light client, want none")
	}
	l.now += 2 * pacedFor.Nanoseconds()
	readFrom(t, l.Log, 32, mib/2)
	readFrom(t, l.Log, 64, mib/2)
	readUpTo = mib + mib/2
	if becomesTrue(isReadAhead) {
		return
	}
	uncacheBeginning(t, l.tail.seg)
	if _, err := io.CopyN(io.Discard, f, readUpTo); err != nil {
		t.Fatal(err)
	}
	if !becomesTrue(isReadAhead) {
		t.Skip("this device does not read that far ahead of a plain read either")
	}
	t.Error("got no read-ahead on an idle disk, want some")
}

// Records that were written a moment ago need no verification, but may have left the page cache already.
func TestEvictedRecordsAreNotSentPastThePacer(t *testing.T) {
	l := newFollowerLog(t, 64*mib)
	for range 12 {
		appendTo(t, l.Log, recordsFrame(1, l.NextOffset(), 1, 1, make([]byte, mib)))
	}
	syncLog(t, l.Log, nil)
	lightClient(t, l.store)
	uncacheBeginning(t, l.tail.seg)
	before := l.store.Stats().PacedBytes
	got, err := l.Reader().ReadPieces(0, l.NextOffset(), 2*mib, true, ReadOptions{Sections: true})
	if err != nil {
		t.Fatal(err)
	}
	defer got.Release()
	if paced := l.store.Stats().PacedBytes - before; len(got.Sections) > 0 || paced < mib {
		t.Errorf("got %d sections and %d paced bytes, want the first record read through the pacer", len(got.Sections), paced)
	}
}

func TestProbeOfThePageCacheLoadsNothing(t *testing.T) {
	l := openLog(t, openStore(t, t.TempDir()), "a-0")
	appendLarge(t, l, 0)
	syncLog(t, l, nil)
	f, err := os.Open(l.tail.seg.path())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	const at = 5000
	uncacheBeginning(t, l.tail.seg)
	for probe := range 20 {
		if isCached(f, at) {
			t.Fatalf("probe %d: got a cached page, want none before a read", probe)
		}
		time.Sleep(time.Millisecond) // the kernel reads in the background
	}
	readFrom(t, l, 0, 1)
	if !isCached(f, at) {
		t.Error("got no cached page after a read, want one")
	}
}

// becomesTrue waits for what the kernel does in the background.
func becomesTrue(condition func() bool) bool {
	for until := time.Now().Add(10 * time.Second); !condition(); time.Sleep(time.Millisecond) {
		if time.Now().After(until) {
			return false
		}
	}
	return true
}

// appendLarge appends four records of 100 KiB from the offset next on.
func appendLarge(t *testing.T, l *Log, next int64) {
	t.Helper()
	for i := range int64(4) {
		appendTo(t, l, recordsFrame(1, next+i, 1, 1, make([]byte, 100<<10)))
	}
}

func readFrom(t *testing.T, l *Log, offset int64, maxBytes int) {
	t.Helper()
	_, n, release, err := l.Reader().Read(offset, l.NextOffset(), maxBytes, true)
	if err != nil || n == 0 {
		t.Fatalf("%d bytes, %v", n, err)
	}
	release()
}

// uncacheBeginning drops a file from the page cache, and returns a function that reports whether its beginning is there again.
func uncacheBeginning(t *testing.T, seg *segment) (isCached func() bool) {
	t.Helper()
	f, err := os.Open(seg.path())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := uncache(f, 0); err != nil {
		t.Skip(err)
	}
	isCached = func() bool {
		t.Helper()
		cached, err := hasCached(f, 0, 64<<10)
		if err != nil {
			t.Fatal(err)
		}
		return cached
	}
	if isCached() {
		t.Skip("this file system has no page cache that can be dropped")
	}
	return isCached
}
