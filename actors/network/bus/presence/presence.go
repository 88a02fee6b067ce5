package presence

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// beatTimeout is how long a beat is valid.
	beatTimeout = time.Second
	// maxHeard bounds the number of nodes that are remembered.
	maxHeard = 4096
)

// Presence holds the beats received from other nodes. It is a pure state machine: beats and the time are passed in.
type Presence struct {
	self  msg.NodeID
	beats map[msg.NodeID]lastBeat
}

// lastBeat is the last beat received from a node.
type lastBeat struct {
	at time.Time
	// hearsUs means that the node listed this one among those it hears. A network may fail in one direction only.
	hearsUs bool
}

// New returns a Presence that has received no beats.
func New(self msg.NodeID) *Presence {
	return &Presence{self: self, beats: map[msg.NodeID]lastBeat{}}
}

// Beat records a beat. It reports whether the node was not heard before; then the caller should publish a beat at once,
// so that the node learns that it is heard.
func (p *Presence) Beat(from msg.NodeID, hears []msg.NodeID, now time.Time) (fresh bool) {
	last, known := p.beats[from]
	if from == p.self || !known && len(p.beats) == maxHeard {
		return false
	}
	p.beats[from] = lastBeat{at: now, hearsUs: slices.Contains(hears, p.self)}
	return !known || !last.isRecent(now)
}

func (s lastBeat) isRecent(now time.Time) bool { return now.Sub(s.at) <= beatTimeout }

// Forget drops the last beat of a node, which may have come from an earlier process. The node counts as unreachable until
// its next beat.
func (p *Presence) Forget(node msg.NodeID) { delete(p.beats, node) }

// Heard reports whether the two nodes hear each other.
func (p *Presence) Heard(node msg.NodeID, now time.Time) bool {
	s, known := p.beats[node]
	return known && s.hearsUs && s.isRecent(now)
}

// Live returns the nodes with a valid beat, sorted, and forgets the others.
func (p *Presence) Live(now time.Time) []msg.NodeID {
	nodes := make([]msg.NodeID, 0, len(p.beats))
	for node, s := range p.beats {
		if s.isRecent(now) {
			nodes = append(nodes, node)
		} else {
			delete(p.beats, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// A beat lists the nodes that its sender hears, sorted, each in four bytes, big-endian:
//
//	0        4        8
//	+--------+--------+ ...
//	| node   | node   |
//	+--------+--------+ ...

// Encode returns the beat of a node that hears these nodes.
func Encode(hears []msg.NodeID) []byte {
	data := make([]byte, 0, 4*len(hears))
	for _, node := range hears {
		data = binary.BigEndian.AppendUint32(data, uint32(node))
	}
	return data
}

// Decode parses a beat. It returns false if data is not a valid beat.
func Decode(data []byte) ([]msg.NodeID, bool) {
	if len(data)%4 != 0 || len(data) > 4*maxHeard {
		return nil, false
	}
	hears := make([]msg.NodeID, 0, len(data)/4)
	for ; len(data) > 0; data = data[4:] {
		hears = append(hears, msg.NodeID(binary.BigEndian.Uint32(data)))
	}
	return hears, true
}
