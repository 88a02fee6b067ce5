package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
)

// scanner reads and verifies the entries of a segment file in order. Its window has a fixed size, so a wrong length in
// a damaged file can't make it allocate more.
type scanner struct {
	disk   Disk
	file   *os.File
	pos    int64 // position of the next entry
	end    int64 // end of the file
	win    []byte
	at     int64 // position of the window in the file
	header [FrameHeader]byte
}

const scanWindow = 256 << 10

func newScanner(d Disk, f *os.File, pos, end int64) *scanner {
	return &scanner{disk: d, file: f, pos: pos, end: end, win: make([]byte, 0, min(scanWindow, max(end-pos, maxEntryHeader)))}
}

// readError is an error of the disk, as opposed to invalid data.
type readError struct{ cause error }

func (e *readError) Error() string { return "it can't be read: " + e.cause.Error() }
func (e *readError) Unwrap() error { return e.cause }

// peek returns n bytes from pos on. n must not exceed the window's capacity.
func (s *scanner) peek(pos int64, n int) ([]byte, error) {
	if pos >= s.at && pos+int64(n) <= s.at+int64(len(s.win)) {
		return s.win[pos-s.at:][:n], nil
	}
	s.at, s.win = pos, s.win[:min(int64(cap(s.win)), s.end-pos)]
	for done := 0; done < len(s.win); {
		m, err := s.disk.ReadAt(s.file, s.win[done:], pos+int64(done))
		done += m
		if err != nil && done < n {
			s.win = s.win[:0]
			return nil, &readError{err}
		}
		if err != nil { // enough was read; the next call gets the error
			s.win = s.win[:done]
		}
	}
	return s.win[:n], nil
}

// next verifies the entry at s.pos and advances past it. It returns the entry and its frame's header, which is valid
// until the next call. io.EOF means the end. Any other error describes the entry at e.pos, and leaves s.pos there.
func (s *scanner) next() (e entry, header Frame, err error) {
	e.pos = s.pos
	if s.pos >= s.end {
		return e, nil, io.EOF
	}
	p, err := s.peek(s.pos, int(min(maxEntryHeader, s.end-s.pos)))
	if err != nil {
		return e, nil, err
	}
	return s.verify(p)
}

// verify is next for an entry whose first bytes are taken to be p.
func (s *scanner) verify(p []byte) (e entry, header Frame, err error) {
	e.pos = s.pos
	size, n, err := entryLength(p)
	if err != nil {
		return e, nil, err
	}
	e.size = int64(n + size)
	if e.size > s.end-s.pos {
		return e, nil, fmt.Errorf("an entry of %d bytes reaches beyond the file's end", size)
	}
	header = append(s.header[:0], p[n:n+FrameHeader]...)
	if err := header.checkHeader(size); err != nil {
		return e, nil, err
	}
	sum := crc32.Update(crc32.Checksum(header[:4], castagnoli), castagnoli, header[8:])
	for at, end := s.pos+int64(n+FrameHeader), s.pos+e.size; at < end; {
		have := s.at + int64(len(s.win)) - at
		if have <= 0 {
			have = int64(cap(s.win))
		}
		p, err := s.peek(at, int(min(have, end-at)))
		if err != nil {
			return e, nil, err
		}
		sum = crc32.Update(sum, castagnoli, p)
		at += int64(len(p))
	}
	if sum != binary.BigEndian.Uint32(header[4:]) {
		return e, header, errChecksum
	}
	s.pos += e.size
	return e, header, nil
}

// matches reports whether there is a valid entry at p that agrees with p.
func (s *scanner) matches(p point) bool {
	s.pos = p.pos
	_, header, err := s.next()
	return err == nil && header.BaseOffset() == p.base && header.Term() == p.term
}

// findValid finds the next valid entry with a known index after a bad one. That is the next entry if the bad one's
// header is plausible or has one flipped bit, or else one at an index point. bad is the index of the bad entry. If there
// is none, to is the end of the file.
func (s *scanner) findValid(e entry, header Frame, points []point, bad uint64) (to int64, index uint64, found bool) {
	if header != nil {
		after := e.pos + e.size
		s.pos = after
		if _, _, err := s.next(); err == nil || after == s.end {
			return after, bad + 1, true
		}
	}
	if after, ok := s.endDespiteFlippedHeader(e.pos); ok {
		return after, bad + 1, true
	}
	for _, p := range points {
		if p.pos > e.pos && p.index > bad && s.matches(p) {
			return p.pos, p.index, true
		}
	}
	return s.end, 0, false
}

// endDespiteFlippedHeader returns the end of the entry at pos, if that is valid but for one bit of its length or header.
func (s *scanner) endDespiteFlippedHeader(pos int64) (end int64, ok bool) {
	p, _ := s.peek(pos, int(min(maxEntryHeader, s.end-pos))) // empty if it can't be read
	p = bytes.Clone(p)
	for bit := range 8 * len(p) {
		p[bit/8] ^= 1 << (bit % 8)
		s.pos = pos
		if _, _, err := s.verify(p); err == nil {
			return s.pos, true
		} else if errors.As(err, new(*readError)) {
			break
		}
		p[bit/8] ^= 1 << (bit % 8)
	}
	return 0, false
}

func damageAt(seg *segment, from, to int64, index uint64, reason error) Damage {
	return Damage{File: seg.path(), From: from, To: to, FirstIndex: index, Reason: reason.Error()}
}

// onlyZeros reports whether the file holds nothing but zeros from pos on, which is what allocated space looks like.
func (s *scanner) onlyZeros(pos int64) bool {
	for pos < s.end {
		p, err := s.peek(pos, int(min(int64(cap(s.win)), s.end-pos)))
		if err != nil {
			return false
		}
		for _, b := range p {
			if b != 0 {
				return false
			}
		}
		pos += int64(len(p))
	}
	return true
}
