package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// logManifest says which files a log consists of. It is stored in the file "manifest" of the log's directory, and
// replacing that file is what drops, truncates or replaces entries: files that don't belong to the log any more are
// deleted afterwards, or by the next start.
//
//	 0  4  CRC-32C of everything after this field
//	 4  4  "MFST"
//	 8  4  version 1
//	12  4  number of terms
//	16  8  index of the first entry that raft can read
//	24  8  term of the previous entry
//	32  8  log start: offset of the first record, or the next one to assign
//	40  8  number of the first file that isn't listed
//	48  8  offset up to which the log was compacted
//	56  8  offset up to which it is being compacted
//	64     for each term: term 8, index of its first entry 8, offset of its first record 8
//	       for each file: number 8, checksum 4 (0: unknown, as in format 1), flags 4 (1: rewritten), bytes 8, index of the
//	       first entry 8, of the last one 8, offset of the first record 8, next offset 8, greatest timestamp 8, created 8
//	       (milliseconds)
//
// All integers are big-endian. The listed files are sealed and durable. They cover all indexes and offsets from the log's
// first file on, and the terms are those of these entries.
//
// The newest files aren't listed: the tail, and those that were sealed since the manifest was written. The first of them
// has the number that the manifest states, and each further one has the number that follows the previous file
// (nextNumber). A file with a lower number that isn't listed was removed from the log. Without a manifest, a log begins
// with file 1, index 1, term 0 and offset 0.
//
// In format 1, a log had the file "head" instead, once entries were dropped from its start:
//
//	 0  4  CRC-32C of everything after this field
//	 4  4  "HEAD"
//	 8  8  index of the first entry, which is also the number of the first file
//	16  8  term of the previous entry
//	24  8  offset of the first record, or the next one to assign
//
// It is valid until there is a manifest.
type logManifest struct {
	head     logHead
	unlisted uint64
	terms    []termStart
	files    []span
	stored   storedManifest // set if it was read from a log's directory
}

// logHead is where a log begins. Entries before first can't be read by their index, but files before it may still hold
// records, from offset on.
type logHead struct {
	first  uint64
	term   uint64 // of the previous entry
	offset int64
	// compacted is the offset up to which compaction has covered the log, and compacting the one up to which it has begun
	// to. They differ during a pass.
	compacted, compacting int64
}

const (
	logManifestMagic   = "MFST"
	logManifestVersion = 1
	logManifestHeader  = 64
	logManifestFile    = 72
	flagRewritten      = 1
	headSize           = 32
)

func (m *logManifest) encode() []byte {
	b := make([]byte, 8, logManifestHeader+len(m.terms)*termBody+len(m.files)*logManifestFile)
	copy(b[4:], logManifestMagic)
	b = binary.BigEndian.AppendUint32(b, logManifestVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(len(m.terms)))
	put := func(values ...uint64) {
		for _, v := range values {
			b = binary.BigEndian.AppendUint64(b, v)
		}
	}
	put(m.head.first, m.head.term, uint64(m.head.offset), m.unlisted, uint64(m.head.compacted),
		uint64(m.head.compacting))
	for _, t := range m.terms {
		put(t.term, t.index, uint64(t.offset))
	}
	for i := range m.files {
		sp := &m.files[i]
		sum := uint64(sp.seg.sum.Load()) << 32
		if sp.seg.rewritten {
			sum |= flagRewritten
		}
		put(sp.seg.number, sum, uint64(sp.end), sp.seg.first, sp.last, uint64(sp.seg.base), uint64(sp.next),
			uint64(sp.maxTS), uint64(sp.seg.created))
	}
	binary.BigEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b
}

// parseLogManifest decodes the manifest of the log in dir. A newer version is ErrVersion.
func parseLogManifest(dir string, b []byte) (m logManifest, err error) {
	switch {
	case len(b) < logManifestHeader || string(b[4:8]) != logManifestMagic:
		return m, fmt.Errorf("it has %d bytes, or does not begin with %q", len(b), logManifestMagic)
	case crc32.Checksum(b[4:], castagnoli) != binary.BigEndian.Uint32(b):
		return m, errChecksum
	case binary.BigEndian.Uint32(b[8:]) != logManifestVersion:
		return m, fmt.Errorf("it has version %d, and this release knows version %d: %w", binary.BigEndian.Uint32(b[8:]), logManifestVersion,
			ErrVersion)
	}
	u := func(at int) uint64 { return binary.BigEndian.Uint64(b[at:]) }
	m = logManifest{head: logHead{u(16), u(24), int64(u(32)), int64(u(48)), int64(u(56))}, unlisted: u(40)}
	files := logManifestHeader + int64(binary.BigEndian.Uint32(b[12:]))*termBody
	if files > int64(len(b)) || (int64(len(b))-files)%logManifestFile != 0 {
		return m, fmt.Errorf("%d bytes are no complete manifest", len(b))
	}
	for at := logManifestHeader; at < int(files); at += termBody {
		m.terms = append(m.terms, termStart{u(at), u(at + 8), int64(u(at + 16))})
	}
	for at := int(files); at < len(b); at += logManifestFile {
		if flags := u(at+8) & math.MaxUint32; flags&^flagRewritten != 0 {
			return m, fmt.Errorf("file %d has the flags %#x, and this release knows %#x: %w", u(at), flags, flagRewritten, ErrVersion)
		}
		seg := newSegment(dir, u(at), u(at+24), int64(u(at+40)), time.UnixMilli(int64(u(at+64))))
		seg.sum.Store(uint32(u(at+8) >> 32))
		seg.rewritten = u(at+8)&flagRewritten != 0
		sp := span{seg: seg, end: int64(u(at + 16)), last: u(at + 32), next: int64(u(at + 48)), maxTS: int64(u(at + 56))}
		m.files = append(m.files, sp)
	}
	return m, m.check()
}

// check verifies that the files cover all indexes and offsets, and that each has a greater number than the previous one.
func (m *logManifest) check() error {
	index, next, number := m.firstFile(), m.head.offset, uint64(0)
	for i := range m.files {
		sp := &m.files[i]
		if sp.seg.first != index || sp.last < index || sp.seg.base != next || sp.next < next || sp.seg.number <= number {
			return fmt.Errorf("file %d does not follow the previous one", sp.seg.number)
		}
		if sp.seg.rewritten && sp.last >= m.head.first || !sp.seg.rewritten && sp.end <= 0 {
			return fmt.Errorf("file %d has %d bytes and is rewritten (%v), and entry %d can be read", sp.seg.number, sp.end,
				sp.seg.rewritten, m.head.first)
		}
		index, next, number = sp.last+1, sp.next, sp.seg.number
	}
	if m.unlisted <= number || m.head.first == 0 || m.head.first > index || next < 0 {
		return fmt.Errorf("its files end with entry %d and number %d, entry %d is the first, and file %d the next", index-1, number,
			m.head.first, m.unlisted)
	}
	return nil
}

// firstFile returns the index of the first entry in the first file.
func (m *logManifest) firstFile() uint64 {
	if len(m.files) > 0 {
		return m.files[0].seg.first
	}
	return m.head.first
}

// readLogManifest reads the manifest of a log, whose files were listed before.
func readLogManifest(dir string, files *logFiles) (logManifest, error) {
	m, err := readManifestOrHead(dir, files)
	if err != nil {
		return m, err
	}
	return m, m.checkCurrent(dir, files)
}

// checkCurrent returns an error if a rewritten segment has taken the place of a file that the manifest relies on. That file was deleted
// only after a later manifest was written.
func (m *logManifest) checkCurrent(dir string, files *logFiles) error {
	for _, name := range files.rewritten {
		number, ok := parseName(name[:20], "")
		i, listed := slices.BinarySearchFunc(m.files, number, func(sp span, n uint64) int { return cmp.Compare(sp.seg.number, n) })
		if !ok || strings.HasSuffix(name, indexSuffix) || !listed && number < m.unlisted {
			continue
		}
		original := segmentName(number)
		if listed {
			original = m.files[i].seg.name()
		}
		if original != name && isMissing(filepath.Join(dir, original)) {
			return fmt.Errorf("it is missing or outdated: it does not list %s", name)
		}
	}
	return nil
}

func readManifestOrHead(dir string, files *logFiles) (logManifest, error) {
	if files.hasManifest {
		b, err := os.ReadFile(filepath.Join(dir, manifestFileName))
		if err != nil {
			return logManifest{}, err
		}
		m, err := parseLogManifest(dir, b)
		if err == nil {
			m.stored = m.storedAs(b)
			m.readMore(dir)
		}
		return m, err
	}
	head := logHead{first: 1}
	if files.hasHead {
		b, err := os.ReadFile(filepath.Join(dir, headFile))
		if err == nil {
			head, err = parseHead(b)
		}
		if err != nil {
			return logManifest{}, err
		}
	}
	return logManifest{head: head, unlisted: head.first}, nil
}

// parseHead decodes the head file of format 1.
func parseHead(b []byte) (logHead, error) {
	if len(b) != headSize || string(b[4:8]) != "HEAD" {
		return logHead{}, fmt.Errorf("it has %d bytes, or does not begin with \"HEAD\"", len(b))
	}
	if crc32.Checksum(b[4:], castagnoli) != binary.BigEndian.Uint32(b) {
		return logHead{}, errChecksum
	}
	return logHead{first: binary.BigEndian.Uint64(b[8:]), term: binary.BigEndian.Uint64(b[16:]),
		offset: int64(binary.BigEndian.Uint64(b[24:]))}, nil
}

// manifestWriter writes a log's manifest. Its owner does that when it drops or truncates entries, and the background
// after files were sealed.
type manifestWriter struct {
	latest uint64 // number of the owner's latest manifest

	mu      sync.Mutex
	written uint64 // number of the manifest that was written last
	stored  storedManifest
}

// close prevents that the background writes a manifest after another owner has opened the log. It returns the number of the
// last one that was written.
func (w *manifestWriter) close() (written uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	written, w.written = w.written, closedManifest
	return written
}

const closedManifest = math.MaxUint64

// whileOpen calls f unless the log is closed, and delays closing it meanwhile. After that, the files belong to the next
// owner, which may have some with the same names.
func (w *manifestWriter) whileOpen(f func() error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.written == closedManifest {
		return ErrClosed
	}
	return f()
}

// writeManifest writes m, unless a newer manifest was written. On a full disk, makeRoom may free space for it.
func (l *Log) writeManifest(number uint64, m *logManifest, makeRoom ...func() bool) error {
	w := &l.manifest
	w.mu.Lock()
	defer w.mu.Unlock()
	if number <= w.written {
		return nil
	}
	text, path := m.encode(), filepath.Join(l.dir, manifestFileName)
	err := replaceFile(l.store.disk, path, text, l.dir)
	for _, free := range append([]func() bool{l.store.space.releaseBallast}, makeRoom...) {
		if outOfSpace(err) && free() {
			err = replaceFile(l.store.disk, path, text, l.dir)
		}
	}
	if err == nil {
		w.written, w.stored = number, m.storedAs(text)
	}
	return err
}

// nextManifest returns the manifest that lists files, and its number. unlisted is the number of the next file.
func (l *Log) nextManifest(head logHead, files []span, unlisted uint64) (uint64, *logManifest) {
	l.manifest.latest++
	m := &logManifest{head: head, unlisted: unlisted, files: files}
	if n := len(files); n > 0 {
		m.terms = termsUpTo(l.terms, files[n-1].last)
	}
	return l.manifest.latest, m
}

// termsUpTo returns the terms that started at or before the entry at index.
func termsUpTo(terms []termStart, index uint64) []termStart {
	n := len(terms)
	for n > 0 && terms[n-1].index > index {
		n--
	}
	return terms[:n:n]
}

// listSealed returns the callback of a sync that makes all sealed files durable. It has them listed in the manifest.
func (l *Log) listSealed(done func(error)) func(error) {
	number, m := l.nextManifest(l.head, l.sealed, l.tail.seg.number)
	return func(err error) {
		done(err)
		if err != nil {
			return
		}
		l.store.runInBackground(func() {
			if n := len(m.files); n > 0 {
				l.store.addChecksum(&m.files[n-1])
			}
			if l.appendToManifest(number, m) {
				return
			}
			if err := l.writeManifest(number, m); err != nil && !errors.Is(err, os.ErrNotExist) {
				l.store.log.Warn().Err(err).Str("log", l.name).
					Msg("could not list the sealed segments in the manifest; the next start reads their indexes")
			}
		})
	}
}

// addChecksum computes the checksum of a sealed segment if it is unknown, because a crash has interrupted the writing of
// the segment. Damage is left to a reader to report.
func (s *Store) addChecksum(sp *span) {
	if sp.seg.sum.Load() == 0 {
		_, _ = s.rescan(sp)
	}
}

// nextNumber returns the number of the file that follows sp. It is usually the index of its first entry. Numbers always
// increase, so the number of a removed file is never used again.
func nextNumber(sp *span) uint64 { return max(sp.last+1, sp.seg.number+1) }
