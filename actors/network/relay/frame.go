package relay

import (
	"encoding/binary"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// The payload of a relayed frame. Numbers are big-endian:
//
//	 0  4  receiving node
//	 4  4  sending node
//	 8  1  lane
//	 9  1  kind of the inner frame
//	10     payload of the inner frame
const headerSize = 10

// header is the header of a relayed frame.
type header struct {
	to, from msg.NodeID
	lane     peerlink.Lane
	kind     peerlink.Kind
}

func (h header) encode() []byte {
	b := make([]byte, 0, headerSize)
	b = binary.BigEndian.AppendUint32(b, uint32(h.to))
	b = binary.BigEndian.AppendUint32(b, uint32(h.from))
	return append(b, byte(h.lane), byte(h.kind))
}

// decode splits a relayed frame into its header and the inner payload. It returns false if the frame is invalid.
func decode(frame []byte) (h header, payload []byte, ok bool) {
	if len(frame) < headerSize || peerlink.Lane(frame[8]) > peerlink.Bulk {
		return header{}, nil, false
	}
	return header{
		to: msg.NodeID(binary.BigEndian.Uint32(frame)), from: msg.NodeID(binary.BigEndian.Uint32(frame[4:])),
		lane: peerlink.Lane(frame[8]), kind: peerlink.Kind(frame[9]),
	}, frame[headerSize:], true
}
