package nodehealth

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Status is what a node reports of itself.
type Status struct {
	Sick msg.Sickness
	// Strained means that a disk has stalled lately, though perhaps not enough to be slow.
	Strained bool
	// ClockUnconfirmed means that no majority of the nodes is known to agree on the time, although they had time to respond.
	ClockUnconfirmed bool
	// Corrupt means that a log has corruption that is not repaired yet. That is no Sickness, as it affects no other partition.
	Corrupt bool
	// Stalled means that a leader has lately committed nothing for seconds, though its followers responded. That may be overload.
	Stalled bool
	// StoreFails means that probes of the object store fail or hang, and StoreWorks that one has just succeeded.
	StoreFails, StoreWorks bool
	// Overloaded means that the work of clients has lately queued for the processors. The node is late then, and nothing is broken.
	Overloaded   bool
	Defects      Defects
	DefectPeers  DefectPeers
	NamedDefects NamedDefects
	// Stopping means that the node has begun a clean stop, and must not be given leaderships. That is no sickness.
	Stopping bool
}

// report is a request for another node's time, or the response. Numbers are big-endian, and later releases may append fields.
//
//	0   1  flags: 1 response, 2 Strained, 4 ClockUnconfirmed, 8 Corrupt, 16 Stalled, 32 StoreFails, 64 StoreWorks, 128 resuming
//	1   1  Sick
//	2   8  asked
//	10  8  the sender's time of day, in milliseconds since 1970
//	18  1  the low byte of Defects
//	19  2  the length of paths
//	21     paths
//	    1  flags: 1 Overloaded, and above it the other bits of Defects
//	    1  flags: 1 Stopping
//	    2  the length of DefectPeers
//	       DefectPeers
//	    2  the length of NamedDefects
//	       NamedDefects
//
// Fields at the end are left out if they are zero, from Defects on.
type report struct {
	Status
	response bool
	// asked is when the request was sent, since the start of the node that sent it.
	asked time.Duration
	wall  time.Time
	// resuming means that the sender has just started, or was paused.
	resuming bool
	paths    pathStates
}

const reportBytes = 18

func (r report) encode() []byte {
	p := append(make([]byte, 0, reportBytes), 0, byte(r.Sick))
	for bit, set := range []bool{r.response, r.Strained, r.ClockUnconfirmed, r.Corrupt, r.Stalled, r.StoreFails, r.StoreWorks, r.resuming} {
		if set {
			p[0] |= 1 << bit
		}
	}
	p = binary.BigEndian.AppendUint64(p, uint64(r.asked))
	p = binary.BigEndian.AppendUint64(p, uint64(r.wall.UnixMilli()))
	flags := byte(r.Defects>>8) << 1
	if r.Overloaded {
		flags |= 1
	}
	hasPeers := r.DefectPeers != "" || r.NamedDefects != ""
	hasStopping := r.Stopping || hasPeers
	hasPaths := r.paths != "" || flags != 0 || hasStopping
	if r.Defects != 0 || hasPaths {
		p = append(p, byte(r.Defects))
	}
	if hasPaths {
		p = appendField(p, r.paths)
	}
	if flags != 0 || hasStopping {
		p = append(p, flags)
	}
	if r.Stopping {
		p = append(p, 1)
	} else if hasStopping {
		p = append(p, 0)
	}
	if hasPeers {
		p = appendField(p, r.DefectPeers)
	}
	if r.NamedDefects != "" {
		p = appendField(p, r.NamedDefects)
	}
	return p
}

func decodeReport(p []byte) (r report, ok bool) {
	if len(p) < reportBytes || bytes.Equal(p, largeProbe) {
		return r, false
	}
	r.response, r.Strained, r.ClockUnconfirmed, r.Sick = p[0]&1 != 0, p[0]&2 != 0, p[0]&4 != 0, msg.Sickness(p[1])
	r.Corrupt = p[0]&8 != 0
	r.Stalled, r.StoreFails, r.StoreWorks, r.resuming = p[0]&16 != 0, p[0]&32 != 0, p[0]&64 != 0, p[0]&128 != 0
	var rest []byte
	r.paths, rest = cutField[pathStates](p[min(len(p), reportBytes+1):])
	if len(rest) > 0 {
		r.Overloaded, r.Defects = rest[0]&1 != 0, Defects(rest[0]>>1)<<8
	}
	r.Stopping = len(rest) > 1 && rest[1]&1 != 0
	r.DefectPeers, rest = cutField[DefectPeers](rest[min(len(rest), 2):])
	r.NamedDefects, _ = cutField[NamedDefects](rest)
	r.asked, r.wall = time.Duration(binary.BigEndian.Uint64(p[2:])), time.UnixMilli(int64(binary.BigEndian.Uint64(p[10:])))
	if len(p) > reportBytes {
		r.Defects |= Defects(p[reportBytes])
	}
	return r, true
}

// appendField appends s behind its length.
func appendField[S ~string](p []byte, s S) []byte {
	return append(binary.BigEndian.AppendUint16(p, uint16(len(s))), s...)
}

// cutField returns nothing if p ends before the field does.
func cutField[S ~string](p []byte) (s S, rest []byte) {
	if len(p) < 2 || len(p)-2 < int(binary.BigEndian.Uint16(p)) {
		return "", nil
	}
	end := 2 + int(binary.BigEndian.Uint16(p))
	return S(p[2:end]), p[end:]
}

// largeProbe is a frame of zeros, which is ignored. It needs packets of the full size, also with jumbo frames.
var largeProbe = make([]byte, 16<<10)

// nodeTable has values about nodes, as they are sent: for each, 4 bytes of the node's id, and one of the value.
type nodeTable[V ~uint8] string

// pathStates are the states of a node's paths to the others.
type pathStates = nodeTable[msg.PathState]

const rowBytes = 5

func appendRow[V ~uint8](p []byte, node msg.NodeID, value V) []byte {
	return append(binary.BigEndian.AppendUint32(p, uint32(node)), byte(value))
}

func (s nodeTable[V]) all(yield func(msg.NodeID, V) bool) {
	for len(s) >= rowBytes && yield(msg.NodeID(binary.BigEndian.Uint32([]byte(s[:4]))), V(s[4])) {
		s = s[rowBytes:]
	}
}

func (s nodeTable[V]) count(want V) (n int) {
	for _, value := range s.all {
		if value == want {
			n++
		}
	}
	return n
}
