package transfer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// fileFrame is the layout that all messages share:
//
//	 0   4  CRC-32C of everything after this field
//	 4   1  type of the message (kind)
//	 5  16  topic id
//	21   4  partition
//	25   8  index
//	33   8  file
//	41   8  offset
//	49   4  count
//	53      the bytes of a piece, or of entries
//
// All integers are big-endian. The fields are named after those of a piece, and only this file knows what other messages put there.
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
	pieceRequest     fileFrameKind = 1
	pieceData        fileFrameKind = 2
	pieceUnavailable fileFrameKind = 3
	fetchAbandoned   fileFrameKind = 4
	repairRequest    fileFrameKind = 5
	pieceRefused     fileFrameKind = 6
	leaveRequest     fileFrameKind = 7
	leaveGranted     fileFrameKind = 8
	voteGivenUp      fileFrameKind = 9
	entriesRequest   fileFrameKind = 10
	entriesData      fileFrameKind = 11
	reliefRequest    fileFrameKind = 12
	reliefGranted    fileFrameKind = 13
)

func (k fileFrameKind) hasData() bool { return k == pieceData || k == entriesData }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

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
	switch hasData := f.kind.hasData(); {
	case hasData && int(f.count) != len(f.bytes), !hasData && len(f.bytes) > 0:
		return nil, fmt.Errorf("a frame about files has %d bytes in it that should be %d", len(f.bytes), f.count)
	case f.count > pieceBytes && f.kind != entriesData:
		return nil, fmt.Errorf("a piece of %d bytes is larger than pieces are", f.count)
	}
	return f, nil
}

// Decode decodes a frame that a node has sent. The data of the message shares the payload's memory.
func Decode(from msg.NodeID, payload []byte) (*Received, error) {
	f, err := decodeFileFrame(payload)
	if err != nil {
		return nil, err
	}
	m := f.message()
	if m == nil {
		return nil, fmt.Errorf("a frame about files has the unknown kind %d", f.kind)
	}
	return &Received{From: from, ID: f.id, Message: m}, nil
}

// message returns nil if the kind is unknown.
func (f *fileFrame) message() Message {
	switch f.kind {
	case pieceRequest:
		return PieceRequest{Snapshot: f.index, File: f.file, Offset: int64(f.offset), Count: f.count}
	case pieceData:
		return PieceData{Snapshot: f.index, File: f.file, Offset: int64(f.offset), Data: f.bytes}
	case pieceUnavailable:
		return PieceUnavailable{Snapshot: f.index}
	case fetchAbandoned:
		return FetchAbandoned{Snapshot: f.index, Member: f.file}
	case repairRequest:
		return RepairRequest{Number: f.index, Member: f.file, Term: f.offset}
	case pieceRefused:
		return PieceRefused{Snapshot: f.index, File: f.file}
	case leaveRequest:
		return LeaveRequest{Member: f.file}
	case leaveGranted:
		return LeaveGranted{Member: f.file}
	case voteGivenUp:
		return VoteGivenUp{UpTo: f.file}
	case entriesRequest:
		return EntriesRequest{wal.EntryRange{First: f.index, Last: f.index + uint64(f.count) - 1, Anchor: f.file, Term: f.offset}}
	case entriesData:
		return EntriesData{First: f.index, Anchor: f.file, Term: f.offset, Data: f.bytes}
	case reliefRequest:
		return ReliefRequest{Member: f.file}
	case reliefGranted:
		return ReliefGranted{Member: f.file, Term: f.offset}
	}
	return nil
}

func (m PieceRequest) frame() fileFrame {
	return fileFrame{kind: pieceRequest, index: m.Snapshot, file: m.File, offset: uint64(m.Offset), count: m.Count}
}

func (m PieceData) frame() fileFrame {
	return fileFrame{kind: pieceData, index: m.Snapshot, file: m.File, offset: uint64(m.Offset), count: uint32(len(m.Data)), bytes: m.Data}
}

func (m PieceUnavailable) frame() fileFrame {
	return fileFrame{kind: pieceUnavailable, index: m.Snapshot}
}

func (m FetchAbandoned) frame() fileFrame {
	return fileFrame{kind: fetchAbandoned, index: m.Snapshot, file: m.Member}
}

func (m RepairRequest) frame() fileFrame {
	return fileFrame{kind: repairRequest, index: m.Number, file: m.Member, offset: m.Term}
}

func (m PieceRefused) frame() fileFrame {
	return fileFrame{kind: pieceRefused, index: m.Snapshot, file: m.File}
}

func (m LeaveRequest) frame() fileFrame {
	return fileFrame{kind: leaveRequest, file: m.Member}
}

func (m LeaveGranted) frame() fileFrame {
	return fileFrame{kind: leaveGranted, file: m.Member}
}

func (m VoteGivenUp) frame() fileFrame {
	return fileFrame{kind: voteGivenUp, file: m.UpTo}
}

func (m EntriesRequest) frame() fileFrame {
	return fileFrame{kind: entriesRequest, index: m.First, file: m.Anchor, offset: m.Term,
		count: uint32(min(m.Last-m.First+1, math.MaxUint16))}
}

func (m EntriesData) frame() fileFrame {
	return fileFrame{kind: entriesData, index: m.First, file: m.Anchor, offset: m.Term, count: uint32(len(m.Data)), bytes: m.Data}
}

func (m ReliefRequest) frame() fileFrame {
	return fileFrame{kind: reliefRequest, file: m.Member}
}

func (m ReliefGranted) frame() fileFrame {
	return fileFrame{kind: reliefGranted, file: m.Member, offset: m.Term}
}
