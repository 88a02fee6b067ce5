package wal

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
)

// A manifest lists all segments, so a long log would pay more for each roll than a short one. Instead, newly sealed segments are appended
// to the file "manifest.more", until they are a 64th of all. Each of its records is:
//
//	0  4  the checksum of the manifest that it continues
//	4  4  bytes of the rest
//	8     a logManifest of the next segments, with the terms that begin in them
//
// The file ends at the first record that is invalid or continues another manifest. Without it, recovery finds those segments by their
// numbers, as release 0.5.0 does. But only a listed segment can be patched if it is missing or truncated (patch.go).
const (
	moreHeader = 8
	moreShare  = 64
)

// storedManifest describes the two files on disk.
type storedManifest struct {
	head        logHead
	sum         uint32
	files, more int   // segments in the manifest, and in manifest.more
	moreBytes   int64 // of the valid records
}

// storedAs describes m when text, its encoding, is all that is on disk.
func (m *logManifest) storedAs(text []byte) storedManifest {
	return storedManifest{head: m.head, sum: binary.BigEndian.Uint32(text), files: len(m.files)}
}

// readMore adds the segments of manifest.more.
func (m *logManifest) readMore(dir string) {
	if len(m.files) < moreShare {
		return
	}
	b, err := os.ReadFile(filepath.Join(dir, moreFileName))
	for err == nil && len(b) >= moreHeader && binary.BigEndian.Uint32(b) == m.stored.sum {
		size := min(moreHeader+int64(binary.BigEndian.Uint32(b[4:])), int64(len(b)))
		next, err := parseLogManifest(dir, b[moreHeader:size])
		if err != nil || len(next.files) == 0 || next.files[0].seg.number != m.unlisted {
			return
		}
		m.files, m.terms, m.unlisted = append(m.files, next.files...), appendTerms(m.terms, next.terms...), next.unlisted
		m.stored.more += len(next.files)
		m.stored.moreBytes += size
		b = b[size:]
	}
}

// appendToManifest lists the segments that m adds to the manifest before it. It reports false if m has to be written whole.
func (l *Log) appendToManifest(number uint64, m *logManifest) bool {
	w := &l.manifest
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.stored
	more := len(m.files) - s.files
	if number-1 != w.written || m.head != s.head || more <= s.more || more > s.files/moreShare {
		return false
	}
	added := m.files[s.files+s.more:]
	first := added[0].seg
	next := logManifest{head: logHead{first: first.first, offset: first.base}, unlisted: m.unlisted, files: added,
		terms: m.terms[len(termsUpTo(m.terms, first.first-1)):]}
	text := next.encode()
	record := append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, s.sum), uint32(len(text))), text...)
	f, err := os.OpenFile(filepath.Join(l.dir, moreFileName), os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return false
	}
	_, err = l.store.disk.WriteAt(f, record, s.moreBytes)
	if errors.Join(err, l.store.disk.Sync(f), f.Close()) != nil {
		return false
	}
	w.written, s.more, s.moreBytes = number, more, s.moreBytes+int64(len(record))
	return true
}
