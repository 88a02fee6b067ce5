package partitions

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// FileLinks sends messages about log files to other nodes; *peerlink.Links implements it. Peers pass incoming ones to
// Host.ReceiveFiles.
type FileLinks interface {
	// Send sends one frame made of the pieces, which the caller must not change afterwards. It returns false if there
	// is no link, or its queue is full.
	Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool
}

// fileFrame is a message between nodes about the log files of one partition. It is encoded as
//
//	 0   4  CRC-32C of everything after this field
//	 4   1  type of the message (kind)
//	 5  16  topic id
//	21   4  partition
//	25   8  index of the snapshot; in repairRequest, the number of the request
//	33   8  file, as wal.Offer numbers them; in fetchAbandoned, repairRequest, leaveRequest, leaveGranted and
//	        voteGivenUp, a raft id
//	41   8  offset in the file; in repairRequest, the member's term
//	49   4  number of bytes
//	53      the bytes of a piece
//
// All integers are big-endian.
type fileFrame struct {
	kind   fileFrameKind
	id     msg.TopicPartition
	index  uint64
	file   uint64
	offset uint64
	count  uint32
	bytes  []byte
}

// fileFrameKind is the type of a fileFrame.
type fileFrameKind uint8

const (
	// pieceRequest requests a piece from the leader's node. With a count of 0 it only asks to keep the offer open.
	pieceRequest fileFrameKind = 1
	// pieceData carries a piece.
	pieceData fileFrameKind = 2
	// pieceUnavailable answers pieceRequest when the snapshot is no longer offered, or the piece can't be read.
	pieceUnavailable fileFrameKind = 3
	// fetchAbandoned notifies the leader that the member has stopped fetching that snapshot.
	fetchAbandoned fileFrameKind = 4
	// repairRequest asks all members for the log. The one that leads offers it.
	repairRequest fileFrameKind = 5
	// pieceRefused notifies the leader's node that a file arrived as it was sent, and fails the log's own checks.
	pieceRefused fileFrameKind = 6
	// leaveRequest asks members whether they have everything that is committed, so that a damaged one can give up its
	// vote (replica/pair.go). leaveGranted confirms it.
	leaveRequest fileFrameKind = 7
	leaveGranted fileFrameKind = 8
	// voteGivenUp notifies members that no replica of this node votes any more, up to and including a raft id.
	voteGivenUp fileFrameKind = 9

	// The following are sent from metadata.HealthLevel on.

	// entriesRequest asks any member for a wal.EntryRange: index is First, file Anchor, offset Term, and count the number of entries.
	// entriesData repeats the first three, and carries the first of these entries, or none if the member lacks them.
	entriesRequest fileFrameKind = 10
	entriesData    fileFrameKind = 11
	// reliefRequest asks members whether the group can do without the corrupt replica whose raft id is in file. reliefGranted confirms it;
	// its offset is the term in which the sender leads, or 0.
	reliefRequest fileFrameKind = 12
	reliefGranted fileFrameKind = 13
)

const fileFrameHeader = 53

// encode returns the header of the frame. Its checksum covers the piece's bytes, too.
func (f *fileFrame) encode() []byte {
	b := make([]byte, 5, fileFrameHeader)
	b[4] = byte(f.kind)
	b = append(b, f.id.Topic[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(f.id.Partition))
	b = binary.BigEndian.AppendUint64(b, f.index)
	b = binary.BigEndian.AppendUint64(b, f.file)
	b = binary.BigEndian.AppendUint64(b, f.offset)
	b = binary.BigEndian.AppendUint32(b, f.count)
	binary.BigEndian.PutUint32(b, crc32.Update(crc32.Checksum(b[4:], castagnoli), castagnoli, f.bytes))
	return b
}

// decodeFileFrame decodes a frame. Its bytes share p's memory.
func decodeFileFrame(p []byte) (*fileFrame, error) {
	switch {
	case len(p) < fileFrameHeader:
		return nil, fmt.Errorf("a frame about files has %d bytes", len(p))
	case crc32.Checksum(p[4:], castagnoli) != binary.BigEndian.Uint32(p):
		return nil, errors.New("the checksum of a frame about files does not match")
	}
	f := &fileFrame{
		kind:   fileFrameKind(p[4]),
		id:     msg.TopicPartition{Topic: msg.TopicID(p[5:21]), Partition: int32(binary.BigEndian.Uint32(p[21:]))},
		index:  binary.BigEndian.Uint64(p[25:]),
		file:   binary.BigEndian.Uint64(p[33:]),
		offset: binary.BigEndian.Uint64(p[41:]),
		count:  binary.BigEndian.Uint32(p[49:]),
		bytes:  p[fileFrameHeader:],
	}
	switch hasData := f.kind == pieceData || f.kind == entriesData; {
	case f.kind < pieceRequest || f.kind > reliefGranted:
		return nil, fmt.Errorf("a frame about files has the unknown kind %d", f.kind)
	case hasData && int(f.count) != len(f.bytes), !hasData && len(f.bytes) > 0:
		return nil, fmt.Errorf("a frame about files has %d bytes in it that should be %d", len(f.bytes), f.count)
	case f.count > pieceBytes && f.kind != entriesData:
		return nil, fmt.Errorf("a piece of %d bytes is larger than pieces are", f.count)
	}
	return f, nil
}
