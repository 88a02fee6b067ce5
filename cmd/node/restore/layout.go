package restore

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// negligibleShare is the part of the smallest disk that the smallest topics may take together, and still be placed as new ones are.
	negligibleShare = 0.01
	// tightShare is the use of a disk from which on the original's layout is considered, too.
	tightShare = 0.75
)

// disk stands for all data directories of a node.
type disk struct {
	node       msg.NodeID
	rack       string
	size, used int64
	leaders    int
}

func (d *disk) shareWith(bytes int64) float64 { return float64(d.used+bytes) / float64(max(d.size, 1)) }

// demand is what a topic needs. nodes has the replicas of each partition if it is created, or else those that it had in the original.
type demand struct {
	topic   msg.TopicID
	factor  int
	bytes   []int64
	nodes   [][]msg.NodeID
	created bool
}

// layout assigns partitions to nodes. It depends on its arguments alone, and stays the same when topics are created as it says. So the
// nodes that restore a cluster have the same logs made.
type layout struct {
	disks  []*disk
	placed map[msg.TopicID][][]msg.NodeID
}

// chooseLayout gives each partition the emptiest disks. That can miss a tight fit, which the original had on the same disks.
func chooseLayout(disks []disk, demands []demand) *layout {
	smallest := slices.MinFunc(disks, func(a, b disk) int { return cmp.Compare(a.size, b.size) })
	for ; len(demands) > 0; demands = demands[:len(demands)-1] {
		for _, bytes := range demands[len(demands)-1].bytes {
			smallest.used += bytes
		}
		if smallest.shareWith(0) > negligibleShare {
			break
		}
	}
	spread, original := newLayout(disks, demands, false), newLayout(disks, demands, true)
	if spread.peak() > max(tightShare, original.peak()) {
		return original
	}
	return spread
}

func newLayout(disks []disk, demands []demand, asOriginal bool) *layout {
	l := &layout{placed: map[msg.TopicID][][]msg.NodeID{}}
	for _, d := range disks {
		l.disks = append(l.disks, &d)
	}
	for _, t := range demands {
		factor, numbers := min(t.factor, len(disks)), make([]int, len(t.bytes))
		for i := range numbers {
			numbers[i] = i
		}
		slices.SortStableFunc(numbers, func(a, b int) int { return cmp.Compare(t.bytes[b], t.bytes[a]) })
		l.placed[t.topic] = make([][]msg.NodeID, len(numbers))
		for _, number := range numbers {
			var kept []msg.NodeID
			if t.created || asOriginal {
				kept = t.nodes[number]
			}
			l.placed[t.topic][number] = l.add(t.bytes[number], factor, kept)
		}
	}
	return l
}

// add places a partition on the kept nodes, and then on the emptiest disks of the racks that have the fewest of its replicas.
func (l *layout) add(bytes int64, factor int, kept []msg.NodeID) (nodes []msg.NodeID) {
	var chosen []*disk
	rest, inRack := slices.Clone(l.disks), map[string]int{}
	for range factor {
		best := slices.MinFunc(rest, func(a, b *disk) int {
			return cmp.Or(slices.Index(kept, b.node)-slices.Index(kept, a.node), inRack[a.rack]-inRack[b.rack],
				cmp.Compare(a.shareWith(bytes), b.shareWith(bytes)), a.leaders-b.leaders)
		})
		best.used += bytes
		inRack[best.rack]++
		chosen, rest = append(chosen, best), slices.DeleteFunc(rest, func(d *disk) bool { return d == best })
	}
	slices.SortFunc(chosen, func(a, b *disk) int { return cmp.Or(a.leaders-b.leaders, cmp.Compare(a.node, b.node)) })
	chosen[0].leaders++
	for _, d := range chosen {
		nodes = append(nodes, d.node)
	}
	return nodes
}

// peak returns the share of the fullest disk.
func (l *layout) peak() (share float64) {
	for _, d := range l.disks {
		share = max(share, d.shareWith(0))
	}
	return share
}
