package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
)

// crashedLog is a data directory with one log, as a killed node leaves it. The model has all written entries, and
// synced is the recovery point.
type crashedLog struct {
	dir    string
	model  *model
	synced position
}

// newCrashedLog writes a log with several segments, syncs all but the last entries, and copies the directory. The manifest
// lists the segments that were sealed before the sync.
func newCrashedLog(t testing.TB, rng *rand.Rand, entries, unsynced, size int, change ...func(*Options)) crashedLog {
	t.Helper()
	s := openStore(t, scratch.Dir(t), change...)
	l := openLog(t, s, "a-0")
	w := newModel()
	for i := range entries {
		appendTo(t, l, w.add(rng, rng.IntN(size)))
		if i == entries-1-unsynced {
			syncLog(t, l, nil)
			syncLog(t, l, &HardState{Term: 1}) // writes the recovery point
		}
	}
	k, _ := s.journal.lookup("a-0")
	if k.recoveryPoint.last != uint64(entries-unsynced) {
		t.Fatalf("recovery point at %d, want %d", k.recoveryPoint.last, entries-unsynced)
	}
	waitForBackground(s)
	return crashedLog{copyDir(t, s.opts.Dir), w, k.recoveryPoint}
}

// unlisted returns a copy of the log as it is if the node was killed before it wrote the first manifest.
func (c crashedLog) unlisted(t testing.TB) crashedLog {
	c.dir = copyDir(t, c.dir)
	if err := os.Remove(filepath.Join(filepath.Dir(c.path(1)), manifestFileName)); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c crashedLog) path(first uint64) string {
	return filepath.Join(c.dir, partitionsDir, "a-0", segmentName(first))
}

// entries returns the content of the only segment.
func (c crashedLog) entries(t testing.TB) []byte {
	t.Helper()
	b, err := os.ReadFile(c.path(1))
	if err != nil {
		t.Fatal(err)
	}
	return b[:framesSize(c.model.frames)]
}

// firstFrames returns a model with only the first n frames.
func (w *model) firstFrames(n uint64) *model {
	cut := &model{frames: w.frames[:n:n], first: w.first}
	for _, f := range cut.frames {
		cut.next, cut.term = f.NextOffset(), f.Term()
	}
	return cut
}

// entryAt returns the position of the entry at index in the segment that starts at first.
func (w *model) entryAt(first, index uint64) (pos int64) {
	for i := first; i < index; i++ {
		pos += framesSize(w.frames[i-1 : i])
	}
	return pos
}

func TestTornEndsAreCut(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	c := newCrashedLog(t, rng, 30, 10, 3000)
	whole := c.entries(t)
	boundary := c.model.entryAt(1, 25)
	for _, tc := range []struct {
		name string
		text []byte
		want uint64 // remaining entries
	}{
		{"whole", whole, 30},
		{"zero-filled tail", append(bytes.Clone(whole), make([]byte, 8192)...), 30},
		{"zeros instead of entries", append(bytes.Clone(whole[:boundary]), make([]byte, len(whole)-int(boundary))...), 24},
		{"cut in a length", whole[:boundary+1], 24},
		{"cut in a header", whole[:boundary+20], 24},
		{"cut in a payload", whole[:len(whole)-1], 29},
		{"cut between entries", whole[:boundary], 24},
		{"garbage behind", append(bytes.Clone(whole), "garbage"...), 30},
		{"an entry again behind", append(bytes.Clone(whole), whole[c.model.entryAt(1, 30):]...), 30},
		{"an empty entry behind", append(bytes.Clone(whole), 0), 30},
		{"damage with whole entries behind it, all unsynced", flipBit(whole, boundary+45), 24},
		{"nothing but what was synced", whole[:c.synced.pos], 20},
		{"zeros where nothing was synced", append(bytes.Clone(whole[:c.synced.pos]), make([]byte, 4096)...), 20},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if err := os.WriteFile(c.path(1), tc.text, 0o640); err != nil {
				t.Fatal(err)
			}
			s := openStore(t, copyDir(t, c.dir))
			l := openLog(t, s, "a-0")
			if len(l.Damage()) != 0 {
				t.Fatalf("damage: %+v", l.Damage())
			}
			w := c.model.firstFrames(tc.want)
			w.checkLog(t, l)
			for range 5 { // the log can be used again
				appendTo(t, l, w.add(rng, 1000))
			}
			w.checkLog(t, l)
			dir := s.opts.Dir
			s.Close()
			w.checkLog(t, openLog(t, openStore(t, dir), "a-0"))
		})
	}
}

func flipBit(p []byte, at int64) []byte {
	p = bytes.Clone(p)
	p[at] ^= 0x04
	return p
}

func TestDurableDamageIsNeverCut(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(6, 6)), 30, 0, 3000)
	whole := c.entries(t)
	os.Remove(c.path(1) + indexSuffix) // so that all of it is scanned
	at := c.model.entryAt(1, 12)
	for _, tc := range []struct {
		name string
		text []byte
		last uint64
	}{
		{"a flipped payload", flipBit(whole, at+45), 30},
		{"a flipped length", flipBit(whole, at), 30},
		{"zeros in the middle", append(append(bytes.Clone(whole[:at]), make([]byte, 500)...), whole[at+500:]...), 30},
		{"shorter than what was synced", whole[:at], 30},
		{"shorter, within an entry", whole[:len(whole)-3], 30},
		{"empty", nil, 30},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if err := os.WriteFile(c.path(1), tc.text, 0o640); err != nil {
				t.Fatal(err)
			}
			s := openStore(t, copyDir(t, c.dir))
			l := openLog(t, s, "a-0")
			if len(l.Damage()) == 0 {
				t.Fatal("the damage went unnoticed")
			}
			if l.LastIndex() != tc.last {
				t.Errorf("last index %d, want %d", l.LastIndex(), tc.last)
			}
			kept, _ := os.ReadFile(segmentPath(l.dir, 1))
			if !bytes.Equal(kept, tc.text) {
				t.Error("the file was changed")
			}
			err := l.Append(l.LastIndex()+1, []Frame{emptyFrame(99, l.NextOffset())})
			var damaged *DamagedError
			if !errors.As(err, &damaged) || damaged.File == "" {
				t.Errorf("append: %v", err)
			}
			c.model.checkReadable(t, l)
		})
	}
}

// checkReadable reads everything that can be read from a log, by index and by offset, and checks that it is what was
// written. It returns the number of readable entries.
func (w *model) checkReadable(t testing.TB, l *Log) (n int) {
	t.Helper()
	for i := l.FirstIndex(); i <= l.LastIndex(); i++ {
		frames, err := l.Frames(i, i+1, 1)
		if err == nil && !bytes.Equal(frames[0], w.frames[i-1]) {
			t.Fatalf("entry %d is served wrong", i)
		}
		if err == nil {
			n++
		} else if !errors.As(err, new(*DamagedError)) && !errors.Is(err, ErrOutOfRange) && !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("entry %d: %v", i, err)
		}
	}
	r, rest := l.Reader(), w.records(0)
	for _, f := range w.frames {
		if f.Kind() != KindRecords {
			continue
		}
		chunks, bytesRead, release, err := r.Read(f.BaseOffset(), w.next, len(f)+3000, true)
		if err != nil && !errors.As(err, new(*DamagedError)) {
			t.Fatalf("offset %d: %v", f.BaseOffset(), err)
		}
		if bytesRead > 0 && !bytes.HasPrefix(rest, bytes.Join(chunks, nil)) {
			t.Fatalf("offset %d is served wrong", f.BaseOffset())
		}
		release()
		rest = rest[len(f.Payload()):]
	}
	return n
}

// Valid entries after a damaged one can be read. They are found with the damaged entry's header or an index point.
//
//troupe:norace
func TestEntriesAroundDamageAreReadable(t *testing.T) {
	t.Parallel()
	c := newCrashedLog(t, rand.New(rand.NewPCG(7, 7)), 400, 0, 3000)
	s := openStore(t, c.dir) // writes the index
	openLog(t, s, "a-0")
	s.Close()
	for what, at := range map[string]int64{"payload": 50, "length": 0} {
		dir := copyDir(t, c.dir)
		rewriteFile(t, filepath.Join(dir, partitionsDir, "a-0", segmentName(1)), func(b []byte) []byte {
			return flipBit(b, c.model.entryAt(1, 150)+at)
		})
		// The test removes the summary and keeps the points, so that the file is scanned from its last point on.
		rewriteFile(t, filepath.Join(dir, partitionsDir, "a-0", segmentName(1)+indexSuffix), func(b []byte) []byte {
			points, _, _, _ := parseSidecar(b, 1)
			if len(points) < 8 {
				t.Fatalf("only %d points", len(points))
			}
			return b[:len(points)*pointRecord]
		})
		s := openStore(t, dir)
		l := openLog(t, s, "a-0")
		c.model.checkReadable(t, l)
		_, err := l.Frames(150, 151, 1)
		if !errors.As(err, new(*DamagedError)) || len(l.Damage()) == 0 {
			t.Errorf("%s: the damaged entry: %v, damage %v", what, err, l.Damage())
		}
		if n := c.model.checkReadable(t, l); n < 400-70 {
			t.Errorf("%s: only %d of 400 entries are served", what, n)
		}
		d := l.Damage()[0]
		if d.From > c.model.entryAt(1, 150) || d.To <= d.From || d.FirstIndex > 150 {
			t.Errorf("%s: the damage is said to be %+v", what, d)
		}
	}
}

func TestMissingSegmentIsDamage(t *testing.T) {
	small := func(o *Options) { o.SegmentBytes = 20 << 10 }
	c := newCrashedLog(t, rand.New(rand.NewPCG(8, 8)), 100, 0, 3000, small)
	t.Run("with a manifest", func(t *testing.T) { checkMissingSegments(t, c, small) })
	t.Run("before the first manifest", func(t *testing.T) { checkMissingSegments(t, c.unlisted(t), small) })
}

func checkMissingSegments(t *testing.T, c crashedLog, small func(*Options)) {
	files, err := listLog(filepath.Dir(c.path(1)))
	if err != nil || len(files.segments) < 5 {
		t.Fatal(files, err)
	}
	for i, first := range files.segments {
		dir := copyDir(t, c.dir)
		os.Remove(segmentPath(filepath.Join(dir, partitionsDir, "a-0"), first))
		l := openLog(t, openStore(t, dir, small), "a-0")
		if d := l.Damage(); len(d) == 0 || d[0].FirstIndex != first {
			t.Errorf("file %d of %d is missing: damage %+v", i+1, len(files.segments), d)
		}
		if l.LastIndex() != 100 {
			t.Errorf("file %d is missing: last index %d", i+1, l.LastIndex())
		}
		c.model.checkReadable(t, l)
	}
}

// With random damage at 1,000 random places, entries that may have been acknowledged are never cut, and wrong data is
// never returned.
func TestRandomDamageNeverCutsDurableEntries(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(9, 9))
	small := func(o *Options) { o.SegmentBytes = 16 << 10 }
	cases := make([]crashedLog, 5)
	for i := range cases {
		cases[i] = newCrashedLog(t, rng, 40, i*5, 2500, small)
	}
	cut, damages, rounds := 0, 0, long.Size(100, 1000)
	for i := range rounds {
		c := cases[i%len(cases)]
		dir := copyDir(t, c.dir)
		logDir := filepath.Join(dir, partitionsDir, "a-0")
		files, _ := listLog(logDir)
		first := files.segments[rng.IntN(len(files.segments))]
		var at int64
		rewriteFile(t, segmentPath(logDir, first), func(b []byte) []byte {
			if len(b) == 0 {
				return []byte{0}
			}
			at = rng.Int64N(int64(len(b)))
			return corrupt(rng, b, at)
		})
		l, s := openWithoutSync(t, dir)
		synced := c.synced.last
		if l.LastIndex() < synced {
			t.Fatalf("round %d: %d entries are left of the %d that were synced", i, l.LastIndex(), synced)
		}
		beyond := position{first, at, 0}
		if !beyond.before(position{c.synced.file, c.synced.pos, 0}) && len(l.Damage()) > 0 {
			t.Fatalf("round %d: damage beyond what was synced is quarantined: %+v", i, l.Damage())
		}
		if n := c.model.checkReadable(t, l); len(l.Damage()) > 0 {
			damages++
		} else if uint64(n) != l.LastIndex() {
			t.Fatalf("round %d: %d entries of %d are served, and no damage is known", i, n, l.LastIndex())
		} else if l.LastIndex() < 40 {
			cut++
		}
		s.Close()
		os.RemoveAll(dir)
	}
	if cut < rounds/20 || damages < rounds/20 {
		t.Errorf("%d cut, %d rotten: the test does not reach both", cut, damages)
	}
}

// corrupt flips a bit at the position at, cuts b there, or overwrites the following data with zeros.
func corrupt(rng *rand.Rand, b []byte, at int64) []byte {
	switch rng.IntN(4) {
	case 0:
		return flipBit(b, at)
	case 1:
		return b[:at]
	case 2:
		clear(b[at:])
		return b
	default:
		clear(b[at:min(at+512, int64(len(b)))])
		b[at] ^= 1
		return b
	}
}

func openWithoutSync(t testing.TB, dir string) (*Log, *Store) {
	t.Helper()
	s, err := OpenStore(Options{Dir: dir, Log: zerolog.Nop(), SegmentBytes: 16 << 10, Disk: noSyncDisk{}, Reserve: wholeDisk})
	if err != nil {
		t.Fatal(err)
	}
	l, err := s.Open("a-0")
	if err != nil {
		t.Fatal(err)
	}
	return l, s
}

// A power failure keeps everything that was synced, and any subset of the other blocks.
func TestPowerFailureKeepsSyncedEntries(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(10, 10))
	small := func(o *Options) { o.SegmentBytes, o.Disk = 30<<10, noSyncDisk{} }
	for round := range 60 {
		c := newCrashedLog(t, rng, 90, 1+rng.IntN(60), 3000, small)
		logDir := filepath.Join(c.dir, partitionsDir, "a-0")
		files, _ := listLog(logDir)
		for _, first := range files.segments {
			from := int64(0)
			if first < c.synced.file {
				continue
			} else if first == c.synced.file {
				from = c.synced.pos
			}
			if from == 0 && rng.IntN(8) == 0 {
				os.Remove(segmentPath(logDir, first))
				continue
			}
			rewriteFile(t, segmentPath(logDir, first), func(b []byte) []byte { return loseBlocks(rng, b, from) })
		}
		for _, first := range files.indexes { // never synced
			rewriteFile(t, segmentPath(logDir, first)+indexSuffix, func(b []byte) []byte { return loseBlocks(rng, b, 0) })
		}
		l := openLog(t, openStore(t, c.dir, small), "a-0")
		if len(l.Damage()) > 0 {
			t.Fatalf("round %d: damage %+v", round, l.Damage())
		}
		if l.LastIndex() < c.synced.last {
			t.Fatalf("round %d: %d entries are left of the %d that were synced", round, l.LastIndex(), c.synced.last)
		}
		w := c.model.firstFrames(l.LastIndex())
		w.checkLog(t, l)
		for range 20 {
			appendTo(t, l, w.add(rng, 3000))
		}
		w.checkLog(t, l)
	}
}

// loseBlocks removes the content of random blocks of 512 bytes after from, and sometimes the end.
func loseBlocks(rng *rand.Rand, b []byte, from int64) []byte {
	for at := from; at < int64(len(b)); at = at/512*512 + 512 {
		if rng.IntN(3) == 0 {
			clear(b[at:min(at/512*512+512, int64(len(b)))])
		}
	}
	if rng.IntN(2) == 0 && int64(len(b)) > from {
		b = b[:from+rng.Int64N(int64(len(b))-from)]
	}
	return b
}

func TestFilesAfterOneThatLostItsOnlyEntryAreCutOff(t *testing.T) {
	dir := t.TempDir()
	l := openLog(t, openStore(t, dir), "a-0")
	appendTo(t, l, emptyFrame(1, 0))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	waitForBackground(l.store)
	for _, zeros := range []int{0, 41} {
		crashed := copyDir(t, dir)
		rewriteFile(t, segmentPath(filepath.Join(crashed, partitionsDir, "a-0"), 1), func([]byte) []byte { return make([]byte, zeros) })
		l := openLog(t, openStore(t, crashed), "a-0")
		if got := l.Segments(); l.LastIndex() != 0 || len(got) != 1 || len(l.Damage()) > 0 {
			t.Fatalf("%d zeros: got %d entries in %+v, and damage %v; want an empty log", zeros, l.LastIndex(), got, l.Damage())
		}
		appendTo(t, l, emptyFrame(2, 0))
	}
}

func TestVerifyReportsWhatRecoveryHasFoundMissing(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(5, 5)), 10, 0, 100)
	if err := os.RemoveAll(filepath.Dir(c.path(1))); err != nil {
		t.Fatal(err)
	}
	l := openLog(t, openStore(t, c.dir), "a-0")
	if _, damage, err := l.Reader().Verify(func(int64) error { return nil }); err != nil || len(damage) != 1 {
		t.Errorf("got %+v, %v; want the missing entries as damage", damage, err)
	}
}
