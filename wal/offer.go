package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"sort"
	"sync"
)

// Offer is the committed start of a log, which another replica can fetch. Its files are kept until it is closed, even
// if DropHead has removed them from the log. It is safe for concurrent use. The log can be used meanwhile; closing the
// log closes its offers.
type Offer struct {
	Manifest
	log      *Log
	segments []*segment // of Files
	state    []byte

	mu     sync.Mutex
	closed bool
	file   *os.File // the file that was read last
	first  uint64   // the index of its first entry
}

// offers holds a log's open offers, and the dropped files that are kept for them.
type offers struct {
	mu       sync.Mutex
	open     map[*Offer]struct{}
	deferred []span
}

// Offer offers the log up to the entry at index, which must be committed, with the owner's state as of that entry. The
// last file may be the first part of the tail, since committed entries never change.
func (l *Log) Offer(index uint64, state []byte) (*Offer, error) { return l.OfferFrom(0, index, state) }

// OfferFrom is Offer without the files that end before the entry at from, which must not be after index.
func (l *Log) OfferFrom(from, index uint64, state []byte) (*Offer, error) {
	if err := l.checkUsable("offering"); err != nil {
		return nil, err
	}
	if damages := l.damage.list(); len(damages) > 0 {
		return nil, &DamagedError{damages[0]}
	}
	if err := l.writer.flush(); err != nil {
		return nil, err
	}
	term, err := l.Term(index)
	if err != nil {
		return nil, fmt.Errorf("offering %s up to entry %d: %w", l.name, index, err)
	}
	spans, terms := append(l.sealed[:len(l.sealed):len(l.sealed)], l.tail.span), l.terms
	if n := sort.Search(len(l.sealed), func(i int) bool { return l.sealed[i].last >= from }); n > 0 {
		spans, terms = spans[n:], l.termsFrom(spans[n].seg)
	}
	first := spans[0].seg
	o := &Offer{log: l, Manifest: Manifest{First: first.first, PrevTerm: l.head.term, Base: first.base,
		Last: index, Term: term}}
	if l.head.first > first.first {
		o.IndexedFrom = l.head.first
	} else if o.PrevTerm, err = l.Term(first.first - 1); err != nil {
		return nil, fmt.Errorf("offering %s from entry %d on: %w", l.name, first.first, err)
	}
	for i := range spans {
		sp := &spans[i]
		if sp.seg.first > index {
			break
		}
		sum := sp.seg.sum.Load()
		if sp.last > index {
			cut, err := l.spanUpTo(index)
			if err != nil {
				return nil, err
			}
			sp, sum = &cut.span, 0
		}
		o.segments = append(o.segments, sp.seg)
		o.Files = append(o.Files, ManifestFile{sp.seg.first, sp.end, sp.last, sp.next, sp.seg.createdAt(), sum, sp.seg.rewritten})
	}
	aborted := l.abortedBetween(o.Base, o.base(len(o.Files)))
	o.state = append(appendAborted(nil, aborted), state...)
	o.Aborted, o.StateBytes, o.StateSum = int64(len(aborted)), int64(len(o.state)), crc32.Checksum(o.state, castagnoli)
	if o.needsVersion2() {
		o.Terms = termsUpTo(terms, index)
		o.Compacted, o.Compacting = min(l.head.compacted, o.base(len(o.Files))), l.head.compacting
	}
	l.offers.mu.Lock()
	defer l.offers.mu.Unlock()
	if l.offers.open == nil {
		l.offers.open = map[*Offer]struct{}{}
	}
	l.offers.open[o] = struct{}{}
	return o, nil
}

// Store returns the store of the offered log.
func (o *Offer) Store() *Store { return o.log.store }

// ReadAt fills p with the bytes of a file, starting at off. The file is a segment, identified by the index of its first
// entry, or StateFile. ErrCutOff means that the offer was closed, ErrOutOfRange that the file or the range doesn't
// exist. The data isn't verified here; the receiver verifies each entry.
func (o *Offer) ReadAt(p []byte, file uint64, off int64) error {
	size, ok := o.size(file)
	if !ok || off < 0 || off > size || int64(len(p)) > size-off {
		return fmt.Errorf("reading %d bytes at byte %d of the offered file %d of %s: %w", len(p), off, file, o.log.name, ErrOutOfRange)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return fmt.Errorf("reading an offer of %s: %w", o.log.name, ErrCutOff)
	}
	if file == StateFile {
		copy(p, o.state[off:])
		return nil
	}
	if err := o.openFile(file); err != nil {
		return err
	}
	if _, err := o.log.store.readerDisk.ReadAt(o.file, p, off); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("reading %d bytes at byte %d of %s: %w", len(p), off, o.file.Name(), err)
	}
	return nil
}

// Verify scans a segment that can't be read, or that the receiver has rejected. Any damage is recorded as if a reader had found it.
func (o *Offer) Verify(file uint64) error {
	i, ok := o.find(file)
	if !ok {
		return fmt.Errorf("verifying the offered file %d of %s: %w", file, o.log.name, ErrOutOfRange)
	}
	path, size := o.segments[i].path(), o.Files[i].Bytes
	f, err := os.Open(path)
	if err != nil {
		r := Reader{store: o.log.store, damage: o.log.damage, tail: span{seg: o.segments[i], end: size}}
		return r.verifyFailure(&r.tail, 0, err)
	}
	defer f.Close()
	for sc, index := newScanner(o.log.store.disk, f, 0, size), file; ; index++ {
		e, _, err := sc.next()
		if e.pos == size {
			return nil
		}
		if err != nil {
			return o.log.damage.add(Damage{File: path, From: e.pos, To: size, FirstIndex: index, Reason: err.Error()})
		}
	}
}

// openFile opens a file, unless it is already open.
func (o *Offer) openFile(file uint64) error {
	if o.file != nil && o.first == file {
		return nil
	}
	i, _ := o.find(file)
	f, err := os.Open(o.segments[i].path())
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("reading an offer of %s: %w", o.log.name, ErrCutOff)
	}
	if err != nil {
		return fmt.Errorf("reading an offer of %s: %w", o.log.name, err)
	}
	o.closeFile()
	o.file, o.first = f, file
	return nil
}

func (o *Offer) closeFile() {
	if o.file != nil {
		o.file.Close()
		o.file = nil
	}
}

func (o *Offer) size(file uint64) (int64, bool) {
	if file == StateFile {
		return o.StateBytes, true
	}
	i, ok := o.find(file)
	if !ok {
		return 0, false
	}
	return o.Files[i].Bytes, true
}

// find returns the number of the segment that begins with the entry at first.
func (o *Offer) find(first uint64) (i int, ok bool) {
	i = sort.Search(len(o.Files), func(i int) bool { return o.Files[i].First >= first })
	return i, i < len(o.Files) && o.Files[i].First == first
}

// Close releases the files. It may be called more than once.
func (o *Offer) Close() {
	o.mu.Lock()
	o.closed = true
	o.closeFile()
	o.mu.Unlock()
	l := o.log
	l.offers.mu.Lock()
	delete(l.offers.open, o)
	free := l.offers.takeUnneeded()
	l.offers.mu.Unlock()
	if len(free) > 0 {
		l.store.runInBackground(func() { l.deleteSegments(free) })
	}
}

// takeUnneeded removes the deferred files that end before all open offers. The offers to a member that keeps failing overlap, so there may
// never be none. The caller must hold q.mu.
func (q *offers) takeUnneeded() (free []span) {
	n := len(q.deferred)
	for o := range q.open {
		if needed := slices.IndexFunc(q.deferred[:n], func(sp span) bool { return sp.last >= o.First }); needed >= 0 {
			n = needed
		}
	}
	free, q.deferred = q.deferred[:n], slices.Clone(q.deferred[n:])
	return free
}

// deferDeletion keeps dropped files until an offer is closed and none needs them. It returns false if there is no open offer.
func (q *offers) deferDeletion(dropped []span) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.open) == 0 {
		return false
	}
	q.deferred = append(q.deferred, dropped...)
	return true
}

// closeOffers closes the open offers, because the log's directory may be replaced once the log is closed.
func (l *Log) closeOffers() {
	l.offers.mu.Lock()
	open := make([]*Offer, 0, len(l.offers.open))
	for o := range l.offers.open {
		open = append(open, o)
	}
	l.offers.mu.Unlock()
	for _, o := range open {
		o.Close()
	}
}
