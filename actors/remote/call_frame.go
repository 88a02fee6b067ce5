package remote

import (
	"encoding/binary"
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// callKind is the type of a callFrame. The numbers are never reused.
type callKind uint8

const (
	// callOpen begins a request or a response. It has the head, and the body if all fits into pieceBytes.
	callOpen callKind = 1
	// callPull asks for a body that did not fit, and callPiece has its next part.
	callPull  callKind = 2
	callPiece callKind = 3
	// callAbort ends a call. Its head is an error: Kafka's code in two bytes, and a text.
	callAbort callKind = 4
	// callMark follows the frames that were sent so far, and callAck returns it. Their id is the sender's count of bytes.
	callMark callKind = 5
	callAck  callKind = 6
)

// callFrame is a frame of Calls. Numbers are big-endian.
//
//	0      1         2       10   18        22     26            30
//	+------+---------+-------+----+---------+------+-------------+------+------+
//	| kind | service | epoch | id | timeout | size | head length | head | data |
//	+------+---------+-------+----+---------+------+-------------+------+------+
type callFrame struct {
	kind callKind
	// service is 0 in frames from the node that serves the call.
	service Service
	// epoch identifies the process that sent the request, and id the call among those to one node.
	epoch, id uint64
	// millis is the timeout of a request.
	millis uint32
	// size is that of the whole body in callOpen, and the position of data in callPiece.
	size       int
	head, data []byte
}

const callHeaderBytes = 30

// encode returns the frame without data, in memory that has room for that many bytes of it.
func (f *callFrame) encode(room int) []byte {
	b := append(make([]byte, 0, callHeaderBytes+len(f.head)+room), byte(f.kind), byte(f.service))
	b = binary.BigEndian.AppendUint64(b, f.epoch)
	b = binary.BigEndian.AppendUint64(b, f.id)
	b = binary.BigEndian.AppendUint32(b, f.millis)
	b = binary.BigEndian.AppendUint32(b, uint32(f.size))
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.head)))
	return append(b, f.head...)
}

// decodeCallFrame decodes a frame, which shares memory with b.
func decodeCallFrame(b []byte) (callFrame, error) {
	if len(b) < callHeaderBytes {
		return callFrame{}, errShort
	}
	size, head, rest := binary.BigEndian.Uint32(b[22:]), binary.BigEndian.Uint32(b[26:]), b[callHeaderBytes:]
	if uint64(head) > uint64(len(rest)) {
		return callFrame{}, errShort
	}
	if size > maxCallBody {
		return callFrame{}, fmt.Errorf("invalid size of a body: got %d bytes, want at most %d", size, maxCallBody)
	}
	return callFrame{
		kind: callKind(b[0]), service: Service(b[1]), epoch: binary.BigEndian.Uint64(b[2:]), id: binary.BigEndian.Uint64(b[10:]),
		millis: binary.BigEndian.Uint32(b[18:]), size: int(size), head: rest[:head:head], data: rest[head:],
	}, nil
}

// AppendError appends the binary form of an error, which may be nil: Kafka's code and a text. Nothing can follow it.
func AppendError(b []byte, err error) []byte {
	if err == nil {
		return b
	}
	e := toWireError(err)
	return append(binary.BigEndian.AppendUint16(b, uint16(e.Code)), e.Detail...)
}

// ParseError returns the error that AppendError has written.
func ParseError(b []byte) error {
	if len(b) < 2 {
		return nil
	}
	return msg.FromCode(int16(binary.BigEndian.Uint16(b)), string(b[2:]))
}
