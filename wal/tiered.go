package wal

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// MarkTiered raises the format of the data directory for good. Earlier releases would take an entry of KindRemote for corruption, and
// the first file for the log start. Append and CloseIdle do this themselves; the owner does for a log that it has received.
func (l *Log) MarkTiered() error { return l.store.markTiered() }

func (s *Store) markTiered() error {
	if s.tiered.Load() {
		return nil
	}
	err := s.setFormat(tieredFormatText)
	if outOfSpace(err) && s.space.releaseBallast() {
		err = s.setFormat(tieredFormatText)
	}
	if err != nil {
		return fmt.Errorf("raising the format of %s for tiered storage: %w", s.opts.Dir, err)
	}
	s.tiered.Store(true)
	return nil
}

// ClosedTier is the part of a ClosedLog for tiered storage. Times are in milliseconds since 1970.
type ClosedTier struct {
	// LocalStart is the first offset in the files, and Backlog estimates the bytes that are not uploaded.
	LocalStart, Backlog int64
	// PendingSince is since when records wait for their upload, and PendingBytes the size of the segments without any uploaded ones.
	PendingSince, PendingBytes int64
	// UploadedSince and UploadedBytes are the age and the size of the oldest segment, if it is uploaded.
	UploadedSince, UploadedBytes int64
	// Remote is the owner's description of the objects.
	Remote []byte
}

// closedTierSize is the size of an encoded ClosedTier without Remote.
const closedTierSize = 6 * 8

func (t *ClosedTier) numbers() []*int64 {
	return []*int64{&t.LocalStart, &t.Backlog, &t.PendingSince, &t.PendingBytes, &t.UploadedSince, &t.UploadedBytes}
}

func appendClosedTier(buf []byte, t *ClosedTier) []byte {
	if t == nil {
		return buf
	}
	for _, n := range t.numbers() {
		buf = binary.BigEndian.AppendUint64(buf, uint64(*n))
	}
	return append(buf, t.Remote...)
}

func decodeClosedTier(p []byte) *ClosedTier {
	if len(p) == 0 {
		return nil
	}
	t := &ClosedTier{Remote: slices.Clone(p[closedTierSize:])}
	for i, n := range t.numbers() {
		*n = int64(binary.BigEndian.Uint64(p[8*i:]))
	}
	return t
}
