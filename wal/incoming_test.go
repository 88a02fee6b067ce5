package wal

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
)

// newFilledLog returns a synced log with several segments, and its model.
func newFilledLog(t testing.TB, s *Store, name string, rng *rand.Rand, segments, each int) (*Log, *model) {
	t.Helper()
	l, w := openLog(t, s, name), newModel()
	for i := range segments {
		for range each {
			appendTo(t, l, w.add(rng, rng.IntN(900)))
		}
		if i+1 < segments {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
	}
	syncLog(t, l, &HardState{Term: w.term, Commit: l.LastIndex()})
	return l, w
}

func newOffer(t testing.TB, l *Log, index uint64, state string) *Offer {
	t.Helper()
	o, err := l.Offer(index, []byte(state))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

func newIncoming(t testing.TB, s *Store, name string, m Manifest) *Incoming {
	t.Helper()
	in, err := s.Receive(name, m)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(in.Close)
	return in
}

// transfer copies data from an offer to its receiver in pieces, until everything or limit bytes were copied.
func transfer(o *Offer, in *Incoming, piece, limit int64) error {
	for {
		file, off, left, more := in.At()
		if !more || limit <= 0 {
			return nil
		}
		p := make([]byte, min(piece, left, limit))
		limit -= int64(len(p))
		if err := o.ReadAt(p, file, off); err != nil {
			return err
		}
		if err := in.Write(p); err != nil {
			return err
		}
	}
}

const everything = 1 << 40

// waitForBackground waits until all background work is done. The manifests of open logs may still have to be queued, as that
// happens after a sync was reported.
func waitForBackground(s *Store) {
	s.mu.Lock()
	logs := slices.Collect(maps.Values(s.open))
	s.mu.Unlock()
	for _, l := range logs {
		for range 200 {
			if l == nil || manifestWritten(l) {
				break
			}
			time.Sleep(time.Millisecond)
		}
	}
	done := make(chan struct{})
	s.runInBackground(func() { close(done) })
	<-done
}

// checkLogUpTo checks that the log matches the model up to the entry at index.
func (w *model) checkLogUpTo(t testing.TB, l *Log, index uint64) {
	t.Helper()
	w.firstFrames(index-w.first+1).checkLog(t, l)
}

func TestOfferCanEndAtAnyEntry(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 3, 20)
	for _, index := range []uint64{0, 1, 19, 20, 21, 40, 55, 60} {
		o := newOffer(t, l, index, "state")
		in := newIncoming(t, to, "q", o.Manifest)
		if err := transfer(o, in, 777, everything); err != nil {
			t.Fatal(err)
		}
		if in.Received() != o.Bytes() {
			t.Errorf("%d bytes are here, of %d", in.Received(), o.Bytes())
		}
		if err := in.Seal(); err != nil {
			t.Fatal(err)
		}
		hs := HardState{Term: w.term, Vote: 3, Commit: index}
		if err := to.Install("q", o.Manifest, hs); err != nil {
			t.Fatal(err)
		}
		got := openLog(t, to, "q")
		w.checkLogUpTo(t, got, index)
		if got.HardState() != hs {
			t.Errorf("hard state %v, want %v", got.HardState(), hs)
		}
		at, state, err := got.LoadState()
		if err != nil || index > 0 && (at != index || string(state) != "state") {
			t.Errorf("the state is %q as of %d, %v", state, at, err)
		}
		appendTo(t, got, emptyFrame(w.term, got.NextOffset()))
		got.Close()
		o.Close()
	}
}

// If the head of the offered log was dropped, the received log starts at the same entry, even if the offer has no
// entries.
func TestReceivedLogHasSameHead(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 3))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 3, 20)
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	for _, first := range []uint64{41, 61} {
		offset := w.frames[first-2].NextOffset()
		if got, err := l.DropHead(offset); err != nil || got != first {
			t.Fatalf("the log begins with %d, %v", got, err)
		}
		o := newOffer(t, l, 60, "s")
		in := newIncoming(t, to, "p", o.Manifest)
		if err := errors.Join(transfer(o, in, 4096, everything), in.Seal(), to.Install("p", o.Manifest, HardState{Term: 9})); err != nil {
			t.Fatal(err)
		}
		got := openLog(t, to, "p")
		term, err := got.Term(first - 1)
		if err != nil || got.FirstIndex() != first || got.LastIndex() != 60 || got.NextOffset() != w.next ||
			term != w.frames[first-2].Term() {
			t.Errorf("entries %d to %d, next offset %d, term before %d, %v", got.FirstIndex(), got.LastIndex(), got.NextOffset(), term, err)
		}
		got.Close()
	}
}

func TestOfferKeepsDroppedFiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 4))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 4, 20)
	o := newOffer(t, l, 80, "")
	in := newIncoming(t, to, "p", o.Manifest)
	if err := transfer(o, in, 100, 100); err != nil {
		t.Fatal(err)
	}
	other := newOffer(t, l, 80, "")
	if _, err := l.DropHead(w.frames[59].NextOffset()); err != nil {
		t.Fatal(err)
	}
	first := segmentPath(l.dir, 1)
	if err := transfer(o, in, 4096, everything); err != nil {
		t.Fatalf("files that are offered were taken away: %v", err)
	}
	later := newOffer(t, l, 80, "") // it does not have the dropped files, so it must not keep them
	defer later.Close()
	o.Close()
	waitForBackground(from)
	if _, err := os.Stat(first); err != nil {
		t.Errorf("while another offer is open: %v", err)
	}
	other.Close()
	poll.Until(t, "the first file is deleted", func() bool { _, err := os.Stat(first); return os.IsNotExist(err) })
	if err := o.ReadAt(make([]byte, 1), 61, 0); !errors.Is(err, ErrCutOff) {
		t.Errorf("reading a closed offer: %v", err)
	}
}

func TestCloseClosesOffers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 5))
	s := openStore(t, scratch.Dir(t))
	l, _ := newFilledLog(t, s, "p", rng, 2, 5)
	o := newOffer(t, l, 10, "")
	l.Close()
	if err := s.Remove("p"); err != nil {
		t.Fatal(err)
	}
	if err := o.ReadAt(make([]byte, 1), 1, 0); !errors.Is(err, ErrCutOff) {
		t.Errorf("reading an offer of a log that is gone: %v", err)
	}
}

func TestOfferRejectsOtherRanges(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 6))
	s := openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, s, "p", rng, 2, 5)
	o := newOffer(t, l, 10, "abc")
	for _, c := range []struct {
		file uint64
		off  int64
		n    int
	}{{2, 0, 1}, {7, 0, 1}, {1, -1, 1}, {1, o.Files[0].Bytes, 1}, {1, o.Files[0].Bytes + 1, 0}, {StateFile, 1, 3}} {
		if err := o.ReadAt(make([]byte, c.n), c.file, c.off); !errors.Is(err, ErrOutOfRange) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if _, err := l.Offer(11, nil); !errors.Is(err, ErrOutOfRange) {
		t.Errorf("offering what is not there: %v", err)
	}
	if _, err := l.DropHead(w.frames[4].NextOffset()); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Offer(4, nil); !errors.Is(err, ErrCompacted) {
		t.Errorf("offering what was dropped: %v", err)
	}
}

// After a clean stop, after a kill, and with a torn file, a transfer continues after the last valid entry.
func TestTransferResumesAfterStop(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 1))
	from := openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 3, 30)
	o := newOffer(t, l, 85, "a state of some length")
	for stop := int64(0); stop <= o.Bytes(); stop += o.Bytes()/17 + 1 {
		dir := scratch.Dir(t)
		to := openStore(t, dir)
		in := newIncoming(t, to, "p", o.Manifest)
		if err := transfer(o, in, 500, stop); err != nil {
			t.Fatal(err)
		}
		here := in.Received()
		killed := copyDir(t, dir)
		to.Close()
		if rng.IntN(2) == 0 { // the last block of the file was lost
			file, off, _, _ := in.At()
			path := filepath.Join(killed, incomingDir, "p", segmentName(file))
			if off > 200 && file != StateFile {
				rewriteFile(t, path, func(b []byte) []byte { clear(b[off-100 : off]); return b })
				here -= 100
			}
		}
		again := openStore(t, killed)
		in = newIncoming(t, again, "p", o.Manifest)
		if lost := here - in.Received(); lost > 1100 {
			t.Errorf("stopped at byte %d: %d bytes are to be sent again", stop, lost)
		}
		if err := errors.Join(transfer(o, in, 500, everything), in.Seal(), again.Install("p", o.Manifest, HardState{Term: 1})); err != nil {
			t.Fatal(err)
		}
		w.checkLogUpTo(t, openLog(t, again, "p"), 85)
	}
}

// The leader or its log may have changed in the meantime. The files received for the old manifest are used for the new
// one.
func TestTransferResumesWithNewManifest(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 4, 30)
	old := newOffer(t, l, 110, "old")
	in := newIncoming(t, to, "p", old.Manifest)
	if err := transfer(old, in, 4096, old.Bytes()-1); err != nil {
		t.Fatal(err)
	}
	here := in.Received()
	in.Close()
	if _, err := l.DropHead(w.frames[29].NextOffset()); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		appendTo(t, l, w.add(rng, 300))
	}
	now := newOffer(t, l, 125, "new")
	in = newIncoming(t, to, "p", now.Manifest)
	if got, want := in.Received(), here-old.Files[0].Bytes-2; got != want {
		t.Errorf("%d bytes serve the new manifest, want %d", got, want)
	}
	if _, err := os.Stat(segmentPath(in.dir, 1)); !os.IsNotExist(err) {
		t.Errorf("a file that is in the new manifest no more: %v", err)
	}
	if err := errors.Join(transfer(now, in, 4096, everything), in.Seal(), to.Install("p", now.Manifest, HardState{Term: 1})); err != nil {
		t.Fatal(err)
	}
	got := openLog(t, to, "p")
	if got.FirstIndex() != 31 || got.LastIndex() != 125 {
		t.Errorf("entries %d to %d", got.FirstIndex(), got.LastIndex())
	}
	for i := uint64(31); i <= 125; i++ {
		f, err := got.Frames(i, i+1, 1)
		if err != nil || string(f[0]) != string(w.frames[i-1]) {
			t.Fatalf("entry %d: %v", i, err)
		}
	}
}

func TestDamagedDataIsRequestedAgain(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 3))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 2, 20)
	o := newOffer(t, l, 40, "state")
	in := newIncoming(t, to, "p", o.Manifest)
	first := make([]byte, o.Files[0].Bytes)
	if err := o.ReadAt(first, 1, 0); err != nil {
		t.Fatal(err)
	}
	if err := in.Write(append(first[:len(first):len(first)], 0)); !errors.Is(err, ErrRefused) || in.Received() > 0 {
		t.Fatalf("more than the file has: %v, %d bytes are kept", err, in.Received())
	}
	spoilt := flipBit(first, o.Files[0].Bytes/2)
	if err := in.Write(spoilt); !errors.Is(err, ErrRefused) {
		t.Fatalf("a flipped bit: %v", err)
	}
	file, off, _, _ := in.At()
	if file != 1 || off > o.Files[0].Bytes/2 || off < o.Files[0].Bytes/2-1100 {
		t.Errorf("wanted again from byte %d of file %d on", off, file)
	}
	if err := in.Write(first[off:]); err != nil {
		t.Fatal(err)
	}
	// These are valid entries, but those of the first file instead of the second one.
	second := make([]byte, o.Files[1].Bytes)
	copy(second, first)
	if err := in.Write(second); !errors.Is(err, ErrRefused) {
		t.Fatalf("entries of another place: %v", err)
	}
	if _, off, _, _ := in.At(); off != 0 {
		t.Errorf("wanted again from byte %d on", off)
	}
	if err := o.ReadAt(second, 21, 0); err != nil {
		t.Fatal(err)
	}
	if err := in.Write(second); err != nil {
		t.Fatal(err)
	}
	if err := in.Write([]byte("stale")); !errors.Is(err, ErrRefused) {
		t.Errorf("another state: %v", err)
	}
	if err := in.Seal(); err == nil {
		t.Error("it is sealed without its state")
	}
	if err := errors.Join(in.Write([]byte("state")), in.Seal(), to.Install("p", o.Manifest, HardState{Term: 1})); err != nil {
		t.Fatal(err)
	}
	w.checkLogUpTo(t, openLog(t, to, "p"), 40)
	if err := in.Write([]byte{1}); !errors.Is(err, ErrRefused) {
		t.Errorf("more than was asked for: %v", err)
	}
}

// The term before a file's first entry is known even if the previous file was received by an earlier transfer.
func TestReceivedTermsNeverDecrease(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 11))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 2, 30)
	o := newOffer(t, l, 60, "")
	in := newIncoming(t, to, "p", o.Manifest)
	if err := transfer(o, in, 4096, o.Files[0].Bytes); err != nil {
		t.Fatal(err)
	}
	in.Close()
	in = newIncoming(t, to, "p", o.Manifest)
	if want := w.frames[29].Term(); in.term != want || in.Received() != o.Files[0].Bytes {
		t.Errorf("%d bytes are here, and the last term is %d, want %d", in.Received(), in.term, want)
	}
	m := o.Manifest
	m.PrevTerm, m.Term = 1000, 1000
	in = newIncoming(t, to, "q", m)
	if err := transfer(o, in, 4096, o.Files[0].Bytes); !errors.Is(err, ErrRefused) {
		t.Errorf("a term that goes back: %v", err)
	}
}

// After a power failure, a sidecar may describe less than the file contains. Such a file doesn't count as complete.
func TestStaleSidecarDoesNotCompleteFile(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 12))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 1, 30)
	short, long := newOffer(t, l, 20, ""), newOffer(t, l, 30, "")
	in := newIncoming(t, to, "p", short.Manifest)
	if err := transfer(short, in, 4096, everything); err != nil {
		t.Fatal(err)
	}
	in.Close()
	rewriteFile(t, segmentPath(in.dir, 1), func(b []byte) []byte { return append(b, make([]byte, long.Bytes()-short.Bytes())...) })
	in = newIncoming(t, to, "p", long.Manifest)
	if in.Received() != short.Bytes() {
		t.Fatalf("%d bytes are taken for whole, of which %d are", in.Received(), short.Bytes())
	}
	if err := errors.Join(transfer(long, in, 4096, everything), in.Seal(), to.Install("p", long.Manifest, HardState{Term: 1})); err != nil {
		t.Fatal(err)
	}
	w.checkLog(t, openLog(t, to, "p"))

	in = newIncoming(t, to, "q", long.Manifest)
	if err := transfer(long, in, 4096, everything); err != nil {
		t.Fatal(err)
	}
	in.Close()
	rewriteFile(t, segmentPath(in.dir, 1), func(b []byte) []byte { return b[:len(b)/2] })
	if n := newIncoming(t, to, "q", long.Manifest).Received(); n > long.Bytes()/2 {
		t.Errorf("%d bytes are taken for whole of a file that lost half of %d", n, long.Bytes())
	}
}

// If a file doesn't end as the manifest says, it is refused, even if all its entries are valid.
func TestFileMustMatchManifest(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 4))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, _ := newFilledLog(t, from, "p", rng, 1, 20)
	for name, spoil := range map[string]func(*Manifest){
		"last index":  func(m *Manifest) { m.Last++; m.Files[0].Last++ },
		"next offset": func(m *Manifest) { m.Files[0].Next++ },
		"term":        func(m *Manifest) { m.Term++ },
		"base offset": func(m *Manifest) { m.Base++ },
		"term before": func(m *Manifest) { m.PrevTerm, m.Term = 1000, 1000 },
	} {
		o := newOffer(t, l, 20, "")
		m := o.Manifest
		m.Files = append([]ManifestFile(nil), m.Files...)
		spoil(&m)
		in := newIncoming(t, to, "p", m)
		if err := transfer(o, in, 4096, everything); !errors.Is(err, ErrRefused) {
			t.Errorf("another %s: %v", name, err)
		}
		in.Close()
	}
}

func TestDamagedLogIsNotOffered(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 5))
	s := openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, s, "p", rng, 2, 20)
	rewriteFile(t, segmentPath(l.dir, 1), func(b []byte) []byte { return flipBit(b, 20) })
	var notified []uint64
	l.OnDamage(func(d Damage) { notified = append(notified, d.FirstIndex) })
	if _, _, _, err := l.Reader().Read(0, w.next, 1<<20, true); err == nil {
		t.Fatal("the rot was read")
	}
	if _, err := l.Offer(40, nil); !errors.As(err, new(*DamagedError)) {
		t.Errorf("offering it: %v", err)
	}
	if len(notified) != 1 || notified[0] != 1 {
		t.Errorf("the log's owner was notified of %v", notified)
	}
}

// A file is durable before its sidecar marks it as complete, and all files are durable before they can be installed.
func TestReceivedFilesAreDurable(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 9))
	disk := &faultyDisk{}
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t), withDisk(disk))
	l, w := newFilledLog(t, from, "p", rng, 3, 20)
	if _, err := l.DropHead(w.frames[19].NextOffset()); err != nil {
		t.Fatal(err)
	}
	o := newOffer(t, l, 60, "state")
	in := newIncoming(t, to, "p", o.Manifest)
	disk.reset()
	var seen string
	disk.set(func(d *faultyDisk) {
		d.failAt = func(name string, write bool) error {
			if write && strings.HasSuffix(name, indexSuffix+tempSuffix) {
				seen += strings.Join(d.synced, " ") + "; "
			}
			return nil
		}
	})
	if err := transfer(o, in, 4096, everything); err != nil {
		t.Fatal(err)
	}
	if want := segmentName(21) + "; " + segmentName(21) + " " + segmentName(41) + "; "; seen != want {
		t.Errorf("before sidecars are written, synced are %s", seen)
	}
	disk.reset()
	if err := in.Seal(); err != nil {
		t.Fatal(err)
	}
	names, _ := disk.syncs()
	if want := manifestFileName + tempSuffix + " p " + segmentName(60) + stateSuffix + tempSuffix + " p p " + incomingDir; names != want {
		t.Errorf("sealing syncs %s\nwant %s", names, want)
	}
}

// An offer of the old log must not read files of the log that replaces it.
func TestInstallEndsOffersOfOldLog(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 10))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, w := newFilledLog(t, from, "p", rng, 3, 20)
	m, own := newFilledLog(t, to, "p", rng, 3, 20)
	old := newOffer(t, m, 60, "")
	if _, err := m.DropHead(own.frames[39].NextOffset()); err != nil {
		t.Fatal(err)
	}
	o := newOffer(t, l, 60, "")
	in := newIncoming(t, to, "p", o.Manifest)
	m.Close()
	if err := errors.Join(transfer(o, in, 4096, everything), in.Seal(), to.Install("p", o.Manifest, HardState{Term: 9})); err != nil {
		t.Fatal(err)
	}
	if err := old.ReadAt(make([]byte, 10), 1, 0); !errors.Is(err, ErrCutOff) {
		t.Errorf("the old offer reads the new log: %v", err)
	}
	old.Close()
	waitForBackground(to)
	w.checkLog(t, openLog(t, to, "p"))
}

// A receiver of damaged data can have the file verified at its source.
func TestVerifyFindsDamageInOfferedFile(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 8))
	s := openStore(t, scratch.Dir(t))
	l, _ := newFilledLog(t, s, "p", rng, 3, 20)
	notified := 0
	l.OnDamage(func(Damage) { notified++ })
	o := newOffer(t, l, 60, "")
	rewriteFile(t, segmentPath(l.dir, 21), func(b []byte) []byte { return flipBit(b, int64(len(b)-20)) })
	if err := errors.Join(o.Verify(1), o.Verify(41)); err != nil || notified != 0 {
		t.Errorf("files that are whole: %v", err)
	}
	var damaged *DamagedError
	if err := o.Verify(21); !errors.As(err, &damaged) || damaged.FirstIndex != 40 || notified != 1 || len(l.Damage()) != 1 {
		t.Errorf("a rotten file: %v", err)
	}
	if err := o.Verify(22); !errors.Is(err, ErrOutOfRange) {
		t.Errorf("no file: %v", err)
	}
}

// On a full disk, a transfer fails with an error that says so, and continues once there is space. The log in use isn't
// affected.
func TestFullDiskInterruptsTransfer(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 6))
	disk := &faultyDisk{}
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t), withDisk(disk))
	mine, own := newFilledLog(t, to, "p", rng, 2, 10)
	l, w := newFilledLog(t, from, "p", rng, 3, 20)
	o := newOffer(t, l, 60, "state")
	in := newIncoming(t, to, "p", o.Manifest)
	full := func(name string) func(*faultyDisk) {
		return func(d *faultyDisk) {
			d.failAt = func(file string, write bool) error {
				if write && (name == "" || strings.Contains(file, name)) {
					return syscall.ENOSPC
				}
				return nil
			}
		}
	}
	for _, name := range []string{segmentName(1), indexSuffix, segmentName(21), stateSuffix} {
		disk.set(full(name))
		err := transfer(o, in, 700, everything)
		if err == nil {
			err = in.Seal()
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("no room for %s: %v", name, err)
		}
		in.Close()
		disk.set(func(d *faultyDisk) { d.failAt = nil })
		own.checkLog(t, mine)
		in = newIncoming(t, to, "p", o.Manifest)
		if _, _, left, more := in.At(); more && left == 0 {
			t.Errorf("no room for %s: nothing is wanted, and it is not complete", name)
		}
	}
	if err := errors.Join(transfer(o, in, 700, everything), in.Seal()); err != nil {
		t.Fatal(err)
	}
	mine.Close()
	disk.set(full(installSuffix))
	if err := to.Install("p", o.Manifest, HardState{Term: 7}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("no room to install: %v", err)
	}
	disk.set(func(d *faultyDisk) { d.failAt = nil })
	mine = openLog(t, to, "p")
	own.checkLog(t, mine)
	mine.Close()
	if err := to.Install("p", o.Manifest, HardState{Term: 7}); err != nil {
		t.Fatal(err)
	}
	w.checkLog(t, openLog(t, to, "p"))

	in = newIncoming(t, to, "q", o.Manifest)
	disk.set(func(d *faultyDisk) { d.free = 1 })
	if _, err := to.Receive("r", o.Manifest); !errors.As(err, new(*NoSpaceError)) {
		t.Errorf("got %v for a transfer that can't fit, want a NoSpaceError", err)
	}
	poll.Until(t, "the disk is full", func() bool { return errors.Is(to.Room(1), errDiskFull) })
	if err := transfer(o, in, 700, 700); !errors.Is(err, errDiskFull) {
		t.Errorf("a transfer uses the reserve up: %v", err)
	}
}

func TestDiscardAndRemoveDeleteReceivedFiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 7))
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l, _ := newFilledLog(t, from, "p", rng, 2, 10)
	o := newOffer(t, l, 20, "")
	for name, forget := range map[string]func(string) error{"Discard": to.Discard, "Remove": to.Remove} {
		in := newIncoming(t, to, "p", o.Manifest)
		if err := transfer(o, in, 512, 2000); err != nil {
			t.Fatal(err)
		}
		in.Close()
		if err := forget("p"); err != nil {
			t.Fatal(err)
		}
		if n := newIncoming(t, to, "p", o.Manifest).Received(); n != 0 {
			t.Errorf("%s leaves %d bytes", name, n)
		}
	}
}
