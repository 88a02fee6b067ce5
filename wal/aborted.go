package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"sort"
)

// AbortedTransaction is an aborted transaction, as in Kafka's transaction index.
type AbortedTransaction struct {
	ProducerID  int64
	FirstOffset int64 // of the transaction's first record
	LastOffset  int64 // of its abort marker
	// LastStable is the last stable offset after the marker was applied. Transactions that end later begin at or after
	// it.
	LastStable int64
}

// A log keeps its aborted transactions in memory, in the order of their markers, and on disk with the segment that holds
// the marker. NAME.aborted for the segment NAME is
//
//	 0  4  CRC-32C of everything after this field
//	 4  4  "ABRT"
//	 8  8  index of the segment's first entry
//	16     for each transaction: producer id 8, first offset 8, last offset 8, last stable offset 8
//
// All integers are big-endian. After a start, the owner applies everything after its last saved state again. So the file is
// written before a state that includes a new transaction.
//
// Most segments have no such file. NAME.txn says that this one has, and its length is the number of transactions, so that a loss or an
// older copy is noticed. Recovery then rebuilds the file, as it does a corrupt one (aborted_rebuild.go). Earlier releases leave NAME.txn
// out or empty, and recovery completes it.
const (
	abortedHeader = 16
	abortedSize   = 32
)

// AddAborted records an aborted transaction. The owner calls it when it applies the abort marker, and may do so again
// after a start.
func (l *Log) AddAborted(a AbortedTransaction) {
	i, known := slices.BinarySearchFunc(l.aborted, a.LastOffset, byLastOffset)
	if known {
		return
	}
	if i == len(l.aborted) {
		l.aborted = append(l.aborted, a)
	} else { // readers share the array
		l.aborted = slices.Insert(slices.Clone(l.aborted), i, a)
	}
	if saved := l.states.abortedTo.Load(); saved > a.LastOffset || i < len(l.aborted)-1 {
		l.states.abortedTo.Store(min(saved, a.LastOffset) - 1) // a save that is in progress must not raise it again
	}
}

func byLastOffset(a AbortedTransaction, offset int64) int { return cmp.Compare(a.LastOffset, offset) }

// HasAborted reports whether the log has aborted transactions.
func (r *Reader) HasAborted() bool { return len(r.aborted) > 0 }

// Aborted returns the aborted transactions that overlap the offsets from from up to but not including to, sorted by
// their first offset.
func (r *Reader) Aborted(from, to int64) []AbortedTransaction {
	var found []AbortedTransaction
	i, _ := slices.BinarySearchFunc(r.aborted, from, byLastOffset)
	for _, a := range r.aborted[i:] {
		if a.FirstOffset < to {
			found = append(found, a)
		}
		if a.LastStable >= to {
			break
		}
	}
	slices.SortFunc(found, func(a, b AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return found
}

// abortedBetween returns the transactions whose markers have offsets from from up to but not including to.
func (l *Log) abortedBetween(from, to int64) []AbortedTransaction {
	return markersBetween(l.aborted, from, to)
}

func markersBetween(list []AbortedTransaction, from, to int64) []AbortedTransaction {
	i, _ := slices.BinarySearchFunc(list, from, byLastOffset)
	j, _ := slices.BinarySearchFunc(list, max(from, to), byLastOffset)
	return list[i:j:j]
}

// keepAborted removes the transactions whose markers are no longer in the log.
func (l *Log) keepAborted() {
	if kept := l.abortedBetween(l.head.offset, l.tail.next); len(kept) < len(l.aborted) {
		l.aborted = slices.Clone(kept)
	}
}

// abortedFile is the content of a segment's file of aborted transactions.
type abortedFile struct {
	seg  *segment
	list []AbortedTransaction
}

// unsavedAborted lists the files that have to be written before the owner's current state is saved. They contain the
// transactions with markers from from up to to. All earlier ones are on disk.
type unsavedAborted struct {
	from, to int64
	files    []abortedFile
}

func (l *Log) unsavedAborted() unsavedAborted {
	u := unsavedAborted{from: l.states.abortedTo.Load()}
	unsaved := l.abortedBetween(u.from, l.tail.next)
	if len(unsaved) == 0 {
		u.to = u.from
		return u
	}
	u.to = unsaved[len(unsaved)-1].LastOffset + 1
	r := l.Reader()
	for i := r.spanAt(unsaved[0].LastOffset); i < r.spanCount(); i++ {
		sp := r.span(i)
		if list := l.abortedBetween(sp.seg.base, sp.next); len(list) > 0 {
			u.files = append(u.files, abortedFile{sp.seg, list})
		}
	}
	return u
}

func (f abortedFile) write(d Disk) error {
	if err := replaceFile(d, f.seg.abortedPath(), encodeAborted(f.seg.first, f.list), f.seg.dir); err != nil {
		return err
	}
	return f.seg.markAborted(len(f.list))
}

// markAborted notes that the segment has a file of n aborted transactions. That needs no block, and no sync: recovery notes it again.
func (s *segment) markAborted(n int) error {
	f, err := os.OpenFile(s.path()+abortedMarkSuffix, os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(int64(n)), f.Close())
}

// removeAborted removes the file of aborted transactions of the segment at path, and its mark.
func removeAborted(path string) error {
	return errors.Join(ignoreMissing(os.Remove(path+abortedMarkSuffix)), ignoreMissing(os.Remove(path+abortedSuffix)))
}

func encodeAborted(first uint64, list []AbortedTransaction) []byte {
	b := make([]byte, 8, abortedHeader+len(list)*abortedSize)
	copy(b[4:], "ABRT")
	b = appendAborted(binary.BigEndian.AppendUint64(b, first), list)
	binary.BigEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b
}

func appendAborted(b []byte, list []AbortedTransaction) []byte {
	for _, a := range list {
		for _, v := range []int64{a.ProducerID, a.FirstOffset, a.LastOffset, a.LastStable} {
			b = binary.BigEndian.AppendUint64(b, uint64(v))
		}
	}
	return b
}

// readAborted reads a segment's file of aborted transactions.
func readAborted(seg *segment) ([]AbortedTransaction, error) {
	b, err := os.ReadFile(seg.abortedPath())
	switch {
	case err != nil:
		return nil, err
	case len(b) < abortedHeader || string(b[4:8]) != "ABRT" || binary.BigEndian.Uint64(b[8:]) != seg.first:
		return nil, fmt.Errorf("it has %d bytes, or does not begin with \"ABRT\" and the index %d", len(b), seg.first)
	case crc32.Checksum(b[4:], castagnoli) != binary.BigEndian.Uint32(b):
		return nil, errChecksum
	}
	return parseAborted(b[abortedHeader:])
}

// parseAborted decodes a list, whose markers must be in order.
func parseAborted(b []byte) (list []AbortedTransaction, err error) {
	if len(b)%abortedSize != 0 {
		return nil, fmt.Errorf("%d bytes can't be a list of aborted transactions", len(b))
	}
	for ; len(b) > 0; b = b[abortedSize:] {
		v := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[i*8:])) }
		a := AbortedTransaction{v(0), v(1), v(2), v(3)}
		if n := len(list); n > 0 && a.LastOffset <= list[n-1].LastOffset {
			return nil, errors.New("the aborted transactions are not in the order of their markers")
		}
		list = append(list, a)
	}
	return list, nil
}

// recoverAborted reads the aborted transactions of all segments. If the end of the log was lost, those that ended there
// are removed from the tail's file, durably, because their offsets will be used again.
func (r *recovery) recoverAborted() error {
	names := r.files.withAborted()
	if len(names) == 0 {
		return nil
	}
	reader := r.Reader()
	scan := &abortedScan{reader: reader, next: reader.start, open: map[int64]int64{}}
	for _, name := range names {
		i := sort.Search(reader.spanCount(), func(i int) bool { return reader.span(i).seg.name() >= name })
		if i == reader.spanCount() || reader.span(i).seg.name() != name {
			if r.hasDamage {
				continue // its segment may be restored
			}
			if err := removeAborted(filepath.Join(r.dir, name)); err != nil {
				return err
			}
			continue
		}
		sp := reader.span(i)
		list, err := r.loadAborted(scan, sp)
		if err != nil {
			return err
		}
		n, _ := slices.BinarySearchFunc(list, sp.next, byLastOffset)
		r.aborted = append(r.aborted, list[:n]...)
		if n < len(list) && i == len(reader.sealed) && !r.hasDamage {
			if err := (abortedFile{sp.seg, list[:n]}).write(r.store.disk); err != nil {
				return err
			}
		}
	}
	if n := len(r.aborted); n > 0 {
		r.states.abortedTo.Store(r.aborted[n-1].LastOffset + 1)
	}
	return nil
}
