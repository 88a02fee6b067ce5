package wal

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

const mib = 1 << 20

// followerLog is a log that is written as a follower writes it, with a clock that the test sets.
type followerLog struct {
	*Log
	t   *testing.T
	now int64 // nanoseconds
	// reclaimed is reclaimedPages before the log was written.
	reclaimed string
}

func newFollowerLog(t *testing.T, segmentBytes int64) *followerLog {
	f := &followerLog{t: t, now: time.Now().UnixNano(), reclaimed: reclaimedPages()}
	s := openStore(t, t.TempDir(), func(o *Options) { o.SegmentBytes, o.Now = segmentBytes, clockAt(&f.now) })
	probe := openLog(t, s, "probe-0")
	appendLarge(t, probe, 0)
	syncLog(t, probe, nil)
	uncacheBeginning(t, probe.tail.seg) // skips the test where the page cache can't be dropped
	f.Log = openLog(t, s, "a-0")
	return f
}

// follow appends n entries of 1 MiB.
func (f *followerLog) follow(n int) {
	for range n {
		appendTo(f.t, f.Log, recordsFrame(1, f.NextOffset(), 1, 1, make([]byte, mib)))
		f.Evict()
		syncLog(f.t, f.Log, nil)
		waitForBackground(f.store)
	}
}

// cachedMiB returns of how many of the log's MiB something is in the page cache.
func (f *followerLog) cachedMiB() (n int) {
	r := f.Reader()
	for i := range r.spanCount() {
		file, err := os.Open(r.span(i).seg.path())
		if err != nil {
			f.t.Fatal(err)
		}
		defer file.Close()
		for at := int64(0); at+mib <= r.span(i).end; at += mib {
			if cached, err := hasCached(file, at, at+mib); err != nil {
				f.t.Fatal(err)
			} else if cached {
				n++
			}
		}
	}
	return n
}

// reclaimedPages returns the kernel's counters of the pages that it has evicted by its own decision.
func reclaimedPages() string {
	text, _ := os.ReadFile("/proc/vmstat")
	return strings.Join(regexp.MustCompile(`pgsteal\w* \d+`).FindAllString(string(text), -1), " ")
}

// checkCached checks how many MiB are cached. Too few prove nothing about the log if the kernel has reclaimed memory meanwhile.
func (f *followerLog) checkCached(least, most int) {
	f.t.Helper()
	got := f.cachedMiB()
	if got < least && reclaimedPages() != f.reclaimed {
		f.t.Skipf("%d MiB are cached instead of %d, but the kernel has reclaimed memory", got, least)
	}
	if got < least || got > most {
		f.t.Errorf("%d MiB are cached, want %d to %d", got, least, most)
	}
}

// maxCachedMiB allows for a large folio, which is only evicted as a whole.
const maxCachedMiB = (keptCached+evictionStep)/mib + 2

// It moves much data through the same goroutines as a smaller test in this file.
//
//troupe:norace
func TestLogThatNobodyReadsKeepsOnlyItsEndCached(t *testing.T) {
	for name, segmentBytes := range map[string]int64{"one file": 64 * mib, "large files": 14 * mib, "small files": 2 * mib} {
		t.Run(name, func(t *testing.T) {
			l := newFollowerLog(t, segmentBytes)
			l.follow(40)
			l.checkCached(keptCached/mib, maxCachedMiB)
		})
	}
}

func TestLogStaysCachedWhileConsumersReadIt(t *testing.T) {
	l := newFollowerLog(t, 64*mib)
	l.follow(1)
	readFrom(t, l.Log, 0, 1)
	l.follow(23)
	l.checkCached(24, 24)
	l.now += cachedAfterRead.Nanoseconds()
	l.follow(4)
	if got := l.cachedMiB(); got > maxCachedMiB {
		t.Errorf("%d MiB are cached long after the last read, want at most %d", got, maxCachedMiB)
	}
}

// Recent entries are sent without being verified, because they are known to be intact in the page cache.
func TestEvictedEntriesAreVerifiedBeforeTheyAreSent(t *testing.T) {
	l := newFollowerLog(t, 64*mib)
	l.follow(16)
	rewriteFile(t, l.tail.seg.path(), func(b []byte) []byte { b[mib/2] ^= 1; return b })
	p, err := l.Reader().ReadPieces(0, l.NextOffset(), 2*mib, true, ReadOptions{Sections: true})
	defer p.Release()
	if p.Bytes > 0 || err == nil {
		t.Errorf("got %d bytes and error %v from a damaged entry, want only an error", p.Bytes, err)
	}
}
