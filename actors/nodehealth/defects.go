package nodehealth

import (
	"math/bits"

	"github.com/troupe/troupe/actors/msg"
)

// Defects are faults that only the node itself can see. Unlike a sickness, they move no leaders. They are reported so that any node can
// judge the whole cluster. A report has room for 15 bits, whose meanings are in gateway/ops/clusterhealth. A release ignores those that it
// does not know.
type Defects uint16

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
