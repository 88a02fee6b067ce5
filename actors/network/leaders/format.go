package leaders

import (
	"encoding/binary"
	"errors"

	"github.com/troupe/troupe/actors/msg"
)

// The wire format of an announcement. Integers are big-endian:
//
//	 0  16  topic id
//	16   4  partition
//	20   4  leader, -1 for none
//	24   4  leader epoch
//	28   2  number of in-sync nodes, each:
//	          0  4  node
//
// A frame is one byte with the version of the format, 1, followed by any number of announcements.
const (
	formatVersion    = 1
	announcementSize = 30
)

// maxInSync is the maximum number of in-sync nodes of one partition.
const maxInSync = 1 << 10

// FrameTarget is the size in bytes from which Encode starts a new frame.
const FrameTarget = 256 << 10

var errFormat = errors.New("leader announcements: the frame is cut, or of another version of the format")

// Encode encodes announcements into frames of about FrameTarget bytes at most.
func Encode(all []Announcement) [][]byte {
	var frames [][]byte
	var p []byte
	for _, a := range all {
		if p == nil {
			p = append(p, formatVersion)
		}
		p = a.encode(p)
		if len(p) >= FrameTarget {
			frames, p = append(frames, p), nil
		}
	}
	if p != nil {
		frames = append(frames, p)
	}
	return frames
}

func (a *Announcement) encode(p []byte) []byte {
	p = append(p, a.Partition.Topic[:]...)
	p = binary.BigEndian.AppendUint32(p, uint32(a.Partition.Partition))
	p = binary.BigEndian.AppendUint32(p, uint32(a.Leader))
	p = binary.BigEndian.AppendUint32(p, uint32(a.Epoch))
	inSync := a.InSync[:min(len(a.InSync), maxInSync)]
	p = binary.BigEndian.AppendUint16(p, uint16(len(inSync)))
	for _, n := range inSync {
		p = binary.BigEndian.AppendUint32(p, uint32(n))
	}
	return p
}

// Decode decodes a frame. The memory that it allocates is proportional to the frame's size.
func Decode(frame []byte) ([]Announcement, error) {
	if len(frame) == 0 || frame[0] != formatVersion {
		return nil, errFormat
	}
	var all []Announcement
	for p := frame[1:]; len(p) > 0; {
		if len(p) < announcementSize {
			return nil, errFormat
		}
		var a Announcement
		copy(a.Partition.Topic[:], p)
		a.Partition.Partition = int32(binary.BigEndian.Uint32(p[16:]))
		a.Leader = msg.NodeID(binary.BigEndian.Uint32(p[20:]))
		a.Epoch = int32(binary.BigEndian.Uint32(p[24:]))
		n := int(binary.BigEndian.Uint16(p[28:]))
		p = p[announcementSize:]
		if n > maxInSync || len(p) < 4*n {
			return nil, errFormat
		}
		for i := range n {
			a.InSync = append(a.InSync, msg.NodeID(binary.BigEndian.Uint32(p[4*i:])))
		}
		p = p[4*n:]
		all = append(all, a)
	}
	return all, nil
}
