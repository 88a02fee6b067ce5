package planner

import (
	"fmt"
	"math"
	"slices"
)

// dimension is a kind of load.
type dimension int

const (
	leaders dimension = iota
	bytes
	traffic
	replicas
)

type vector [replicas + 1]float64

func (d dimension) String() string { return [...]string{"leaders", "bytes", "traffic", "replicas"}[d] }

func (d dimension) isCount() bool { return d == leaders || d == replicas }

func (d dimension) format(v float64) string {
	if d.isCount() {
		return fmt.Sprint(math.Round(v*10) / 10)
	}
	v, unit := max(v, 0)/(1<<20), "MiB"
	if v >= 1<<10 {
		v, unit = v/(1<<10), "GiB"
	}
	if d == traffic {
		unit += "/s"
	}
	return fmt.Sprintf("%.1f %s", v, unit)
}

// goal is that each node has its share of one dimension: of the whole cluster, or of each topic.
type goal struct {
	dimension
	perTopic bool
}

// goals are in their order.
var goals = [...]goal{
	{leaders, false}, {bytes, false}, {traffic, false}, {replicas, false},
	{leaders, true}, {bytes, true}, {traffic, true},
}

// tolerance is how far a node may be from its share.
const tolerance = 0.1

// negligible are the differences for which nothing moves, however small the shares are.
var negligible = vector{bytes: 16 << 20, traffic: 1 << 20}

// setShares divides the load: bytes by the size of the disks, the rest evenly. A node that is restarted or drained keeps its share, so that
// maintenance moves nothing.
func (m *model) setShares() {
	sharing := slices.DeleteFunc(slices.Clone(m.nodes), func(n *node) bool { return n.Leaving || n.Away || n.Dead || n.Unreported })
	disks, known := 0.0, true
	for _, n := range sharing {
		disks, known = disks+float64(n.Disk.Total), known && n.Disk.Total > 0
	}
	for _, n := range sharing {
		for d := range m.total {
			m.total[d] += n.load[d]
			n.fraction[d] = 1 / float64(len(sharing))
		}
		if known {
			n.fraction[bytes] = float64(n.Disk.Total) / disks
		}
	}
}

// gauge is how a node stands with a goal, which is met from low to high.
type gauge struct{ load, share, low, high float64 }

// gauge measures a node's part of a topic, or of the cluster if t is nil.
func (m *model) gauge(n *node, t *topic, d dimension) gauge {
	share := m.total[d] * n.fraction[d]
	if t != nil {
		// A topic only must not crowd on a node. Many have fewer partitions than there are nodes, or are nothing beside its other load.
		own := t.total[d] * n.fraction[d]
		return gauge{t.loadOn(n, d), own, 0, own*(1+tolerance) + max(2*t.heaviest[d], negligible[d], share/100)}
	}
	slack := max(tolerance*share, negligible[d])
	g := gauge{n.load[d], share, share - slack, share + slack}
	if d.isCount() {
		g.low, g.high = min(g.low, math.Floor(share+rounding)), max(g.high, math.Ceil(share-rounding))
	}
	return g
}

// rounding is more than the error of the arithmetic, and less than any load.
const rounding = 1e-6

// penalty is 0 if the goal is met after a change of the load. It is quadratic, so that nodes which can't reach their share still even out
// among themselves, as those of a small rack must.
func (g gauge) penalty(change float64) float64 {
	beyond := max(g.load+change-g.high, g.low-g.load-change)
	if beyond < rounding {
		return 0
	}
	return beyond * beyond / g.share
}

func (g gauge) ratio() float64 { return g.load / g.share }

// harm is by how much the penalties grow if an amount goes from one node to another.
func harm(from, to gauge, amount float64) float64 {
	return (from.penalty(-amount) + to.penalty(amount)) - (from.penalty(0) + to.penalty(0))
}

// matters reports whether a topic is large or busy enough to be spread for its own sake.
func (t *topic) matters() bool {
	return len(t.partitions) > 2 && (t.total[bytes] > negligible[bytes] || t.total[traffic] > negligible[traffic])
}
