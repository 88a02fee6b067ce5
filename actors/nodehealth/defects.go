package nodehealth

import (
	"math/bits"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Defects are faults that only the node itself can see. Unlike a sickness, they move no leaders. They are reported so that any node can
// judge the whole cluster. A report has room for 15 bits, whose meanings are in gateway/ops/clusterhealth. All are taken.
type Defects uint16

// NamedDefects are the defects that have no bit. Each name is followed by a space.
type NamedDefects string

// With returns d with one more defect, whose name has no space.
func (d NamedDefects) With(name string) NamedDefects { return d + NamedDefects(name) + " " }

// Names may include those of a later release.
func (d NamedDefects) Names() []string { return strings.Fields(string(d)) }

// DefectPeers has the other ends of defects that are between two nodes. Either end may be the cause, which only a comparison of all reports
// can tell. It is a nodeTable of the numbers of bits.
type DefectPeers string

// With returns d with the peers of one more defect.
func (d DefectPeers) With(defect Defects, peers []msg.NodeID) DefectPeers {
	for _, peer := range peers {
		d += DefectPeers(appendRow(nil, peer, uint8(bits.TrailingZeros16(uint16(defect)))))
	}
	return d
}

// Of returns the peers of one defect.
func (d DefectPeers) Of(defect Defects) (peers []msg.NodeID) {
	for peer, bit := range nodeTable[uint8](d).all {
		if Defects(1)<<bit == defect {
			peers = append(peers, peer)
		}
	}
	return peers
}
