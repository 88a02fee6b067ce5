package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// joined returns the data of all pieces, and how many bytes of it are in sections.
func (p Pieces) joined(t testing.TB) (out []byte, sectioned int) {
	for _, s := range p.Sections {
		b := make([]byte, s.Size)
		if _, err := s.File.ReadAt(b, s.At); err != nil {
			t.Fatalf("reading a section at byte %d: %v", s.At, err)
		}
		out = append(out, b...)
		records := int64(0)
		for rest := record.Batch(b); len(rest) > 0; rest = rest[rest.Size():] {
			records += int64(rest.Count())
		}
		if s.Records != records {
			t.Fatalf("the section at byte %d: got %d records, want the %d of its batches", s.At, s.Records, records)
		}
	}
	sectioned = len(out)
	for _, c := range p.Chunks {
		out = append(out, c...)
	}
	if len(out) != p.Bytes {
		t.Fatalf("%d bytes are there, %d are told", len(out), p.Bytes)
	}
	return out, sectioned
}

// bigFrame returns a frame with batches of about 8 KiB that is larger than minSectionBytes, or one with a single small
// batch.
func bigFrame(rng *rand.Rand, base int64, big bool) Frame {
	n := 1
	if big {
		n = 5 + rng.IntN(8)
	}
	f := NewFrame(0)
	next := base
	for range n {
		count := 1 + rng.IntN(4)
		size := 8 << 10
		if !big {
			size = rng.IntN(3000)
		}
		b := batch(next, count, next, randomBytes(rng, size+rng.IntN(100)))
		binary.BigEndian.PutUint32(b[record.HeaderSize-4:], uint32(count))
		f = append(f, b...)
		next += int64(count)
	}
	f.Seal(KindRecords, 1, base, uint32(next-base), next)
	return f
}

// ReadSections returns the same data as Read for any request, up to where one of them stops early, and it returns large
// frames as sections.
func TestReadSectionsMatchesRead(t *testing.T) {
	s := openStore(t, t.TempDir(), func(o *Options) { o.SegmentBytes = 4 << 20 })
	l := openLog(t, s, "a-0")
	rng := rand.New(rand.NewPCG(7, 7))
	next, bases := int64(0), []int64{0}
	for i := range 300 {
		f := bigFrame(rng, next, rng.IntN(4) > 0)
		appendTo(t, l, f)
		if i%40 == 17 {
			appendTo(t, l, membersFrame(1, f.NextOffset()))
		}
		for p := f.Payload(); len(p) > 0; {
			_, n, size, _ := batchBounds(p, len(p))
			bases = append(bases, n)
			p = p[size:]
		}
		next = f.NextOffset()
	}
	r, total, rounds := l.Reader(), 0, long.Size(300, 3000)
	for range rounds {
		offset, limit := rng.Int64N(next), bases[rng.IntN(len(bases))]
		maxBytes, atLeastOne := rng.IntN(1<<rng.IntN(22)), rng.IntN(2) == 0
		chunks, _, release, err := r.Read(offset, limit, maxBytes, atLeastOne)
		p, perr := r.ReadPieces(offset, limit, maxBytes, atLeastOne, ReadOptions{Sections: true})
		if err != nil || perr != nil {
			t.Fatal(err, perr)
		}
		want := bytes.Join(chunks, nil)
		got, sectioned := p.joined(t)
		total += sectioned
		if n := len(p.Sections); n > smallSections+2+sectioned/minSectionBytes { // the first and the last may be parts of frames
			t.Fatalf("%d sections for %d bytes: runs of small frames are to be copied", n, sectioned)
		}
		short := min(len(want), len(got))
		if !bytes.Equal(got[:short], want[:short]) || (short == 0) != (max(len(want), len(got)) == 0) || len(got) < len(want) {
			t.Fatalf("from %d below %d, %d bytes, %v: %d bytes by sections, %d by Read", offset, limit, maxBytes, atLeastOne, len(got),
				len(want))
		}
		if len(got) > max(maxBytes, 0) && len(got) > 9<<10 {
			t.Fatalf("%d bytes where %d were wanted", len(got), maxBytes)
		}
		release()
		p.Release()
	}
	if total == 0 || s.Stats().SentBytes != int64(total) {
		t.Errorf("%d bytes came as sections, %d are counted", total, s.Stats().SentBytes)
	}
}

func TestSmallFramesAreSectionsOnlyAmongLargeOnes(t *testing.T) {
	for name, c := range map[string]struct {
		kib  []int // of the frames
		want int   // sections
	}{
		"small frames between large ones":   {[]int{100, 1, 100, 1, 1, 100}, 6},
		"small frames before large ones":    {[]int{1, 1, 100, 100}, 4},
		"only small frames":                 {slices.Repeat([]int{2}, 100), 0},
		"a large frame before many small":   {append([]int{50}, slices.Repeat([]int{1}, 100)...), 3},
		"many small frames before one huge": {append(slices.Repeat([]int{1}, 30), 900), smallSections},
	} {
		l := openLog(t, openStore(t, t.TempDir()), "a-0")
		for _, kib := range c.kib {
			appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, make([]byte, kib<<10)))
		}
		p, err := l.Reader().ReadPieces(0, l.NextOffset(), 1<<20, true, ReadOptions{Sections: true})
		if got := len(p.Sections); got != c.want || err != nil {
			t.Errorf("%s: got %d sections and error %v, want %d", name, got, err, c.want)
		}
		p.Release()
	}
}

// A frame is returned as a section only for verifiedFor after it was written or verified. After that it is verified
// again, which finds damage.
func TestSectionsContainOnlyVerifiedFrames(t *testing.T) {
	now := time.Now().UnixNano()
	dir := t.TempDir()
	open := func() (*Store, *Log) {
		s := openStore(t, dir, func(o *Options) { o.Now = clockAt(&now) })
		return s, openLog(t, s, "a-0")
	}
	s, l := open()
	rng := rand.New(rand.NewPCG(1, 1))
	f := bigFrame(rng, 0, true)
	appendTo(t, l, f, bigFrame(rng, f.NextOffset(), true))
	end, want := l.NextOffset(), len(f)
	read := func(note string, sectioned bool) {
		t.Helper()
		p, err := l.Reader().ReadPieces(0, end, 1<<20, true, ReadOptions{Sections: true})
		if err != nil {
			t.Fatalf("%s: %v", note, err)
		}
		defer p.Release()
		if all, n := p.joined(t); len(all) < want || (n > 0) != sectioned || sectioned && n != len(all) {
			t.Errorf("%s: %d bytes, %d of them in sections", note, len(all), n)
		}
	}
	read("just written", true)
	now += verifiedFor.Nanoseconds() + 1
	read("written long ago", false)
	read("just verified", true)
	l.Close()
	s.Close()
	_, l = open()
	p, err := l.Reader().ReadPieces(0, end, 1, true, ReadOptions{Sections: true, Unverified: true})
	if all, n := p.joined(t); err != nil || n == 0 || n != len(all) {
		t.Errorf("a reader that verifies: got %d bytes, %d of them in sections, and %v; want all in sections", len(all), n, err)
	}
	p.Release()
	read("opened anew", false)
	read("verified since", true)

	rewriteFile(t, l.tail.seg.path(), func(b []byte) []byte { b[2000] ^= 1; return b })
	now += verifiedFor.Nanoseconds() + 1
	for range 2 {
		p, err := l.Reader().ReadPieces(0, end, 1<<20, true, ReadOptions{Sections: true})
		var damaged *DamagedError
		if !errors.As(err, &damaged) || p.Bytes > 0 {
			t.Errorf("rot was served: %d bytes, %v", p.Bytes, err)
		}
		p.Release()
	}
}

// When any reader finds damage, all frames of that segment must be verified again.
func TestDamageClearsVerifiedRanges(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	rng := rand.New(rand.NewPCG(1, 1))
	first := bigFrame(rng, 0, true)
	second := bigFrame(rng, first.NextOffset(), true)
	appendTo(t, l, first, second)
	rewriteFile(t, l.tail.seg.path(), func(b []byte) []byte { b[2000] ^= 1; b[len(b)-2000] ^= 1; return b })
	if _, err := l.Frames(2, 3, 1<<20); err == nil {
		t.Fatal("the second frame is damaged, and was read")
	}
	if p, err := l.Reader().ReadPieces(0, l.NextOffset(), 1<<20, true, ReadOptions{Sections: true}); err == nil {
		t.Errorf("%d bytes of the first frame, which is damaged too, were served", p.Bytes)
	}
}

// A section can be read until it is released, even if its file was deleted in the meantime. After that, the file is
// closed.
func TestSectionIsReadableAfterFileIsDeleted(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	rng := rand.New(rand.NewPCG(1, 1))
	f := bigFrame(rng, 0, true)
	appendTo(t, l, f)
	l.Roll()
	appendTo(t, l, bigFrame(rng, f.NextOffset(), true))
	p, err := l.Reader().ReadPieces(0, l.NextOffset(), 1<<20, true, ReadOptions{Sections: true})
	if err != nil || len(p.Sections) != 1 {
		t.Fatal(p, err)
	}
	path, file := p.Sections[0].File.Name(), p.Sections[0].File
	if _, err := l.DropHead(f.NextOffset()); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the file is deleted", func() bool { _, err := os.Stat(path); return errors.Is(err, os.ErrNotExist) })
	if all, _ := p.joined(t); !bytes.Equal(all, f.Payload()) {
		t.Error("the section holds something else now")
	}
	p.Release()
	if _, err := file.ReadAt(make([]byte, 1), 0); !errors.Is(err, os.ErrClosed) {
		t.Errorf("the file is still open: %v", err)
	}
}

// Only bytes that were added count as verified. If ranges are added in order, all of them do.
func TestVerifiedMatchesMap(t *testing.T) {
	now := time.Unix(1000, 0)
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 3))
		var v verified
		var known [400]bool
		for range 60 {
			from := rng.Int64N(390)
			to := min(from+1+rng.Int64N(20), 400)
			v.add(from, to, now)
			for i := from; i < to; i++ {
				known[i] = true
			}
			if !v.covers(from, to, now) {
				t.Fatalf("seed %d: %d to %d was added, and is not known", seed, from, to)
			}
			a := rng.Int64N(399)
			b := a + 1 + rng.Int64N(400-a)
			all := true
			for i := a; i < b; i++ {
				all = all && known[i]
			}
			if got := v.covers(a, b, now); got && !all {
				t.Fatalf("seed %d: %d to %d is said to be known in %v", seed, a, b, v.ranges)
			}
			if len(v.ranges) > maxVerified {
				t.Fatalf("%d ranges", len(v.ranges))
			}
			for i := 1; i < len(v.ranges); i++ {
				if v.ranges[i-1].to >= v.ranges[i].from {
					t.Fatalf("seed %d: ranges touch: %v", seed, v.ranges)
				}
			}
		}
	}
	var v verified
	for i := range int64(1000) {
		v.add(10*i, 10*i+10, now)
	}
	if !v.covers(0, 10_000, now) || v.covers(0, 10_001, now) || v.covers(0, 10, now.Add(-1)) {
		t.Error("what was added in order is not one range")
	}
}
