package leaders

import (
	"encoding/binary"
	"slices"
)

// After Announcer.EnableVersions, each frame on a link begins with a header. Integers are big-endian:
//
//	 0  1  format, 2
//	 1  1  flags
//	 2  8  process
//	10  8  sequence
//	18     a frame of format 1, which may have no announcements
const (
	headerFormat = 2
	headerSize   = 18
)

// The flags of a header. A snapshot is a series of frames with all partitions that the sender leads.
const (
	beginsSnapshot = 1 << iota
	endsSnapshot
	wantsSnapshot
)

// version orders the frames that one process sends to one peer. sequence counts them from 1.
type version struct{ process, sequence uint64 }

type header struct {
	version
	flags byte
}

// prepend returns a copy of a frame that begins with the header.
func (h header) prepend(frame []byte) []byte {
	p := binary.BigEndian.AppendUint64([]byte{headerFormat, h.flags}, h.process)
	return slices.Concat(binary.BigEndian.AppendUint64(p, h.sequence), frame)
}

// cutHeader returns the header of a frame, zero if it has none, and the rest.
func cutHeader(frame []byte) (header, []byte) {
	if len(frame) < headerSize || frame[0] != headerFormat {
		return header{}, frame
	}
	return header{version{binary.BigEndian.Uint64(frame[2:]), binary.BigEndian.Uint64(frame[10:])}, frame[1]}, frame[headerSize:]
}
