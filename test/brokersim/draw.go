package brokersim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe/troupe/wal"
)

// Draw draws a plan for the given number of nodes, or for a random number if nodes is 0. Any seed may have any kind of fault and work,
// but each has only some of them, so that it shows what a common kind would hide (swarm testing). The plan always has the given works.
func Draw(seed uint64, nodes int, during time.Duration, works ...string) *Plan {
	r := Stream(seed, streamPlan)
	sizes := []int{3, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7}
	p := newPlan(seed, cmp.Or(nodes, sizes[r.IntN(len(sizes))]), during)
	for _, w := range allWorks() {
		if r.IntN(100) < w.share && (w.needs == "" || p.has(w.needs)) || slices.Contains(works, w.name) {
			p.Works = append(p.Works, w.name)
		}
	}
	if p.has(tieredTopic) {
		p.knobs.files, p.knobs.skew = true, 0
	}
	if p.has(rareTopic) {
		p.knobs.idleAfter = 500 * time.Millisecond
	}
	if r.IntN(3) > 0 {
		p.knobs.drawProduction(r)
	}
	p.drawFaults(r)
	return p
}

// newPlan returns a plan without works and faults.
func newPlan(seed uint64, nodes int, during time.Duration) *Plan {
	return &Plan{Seed: seed, Nodes: nodes, For: during, knobs: drawKnobs(seed, Stream(seed, streamCluster))}
}

func (p *Plan) has(works ...string) bool {
	return slices.ContainsFunc(works, func(w string) bool { return slices.Contains(p.Works, w) })
}

// drawProduction runs the broker as it ships: with real files, the bus, and idle partitions that are closed. Such a run checks convergence
// and progress.
func (k *knobs) drawProduction(r *rand.Rand) {
	k.files, k.bus, k.liveness, k.skew = true, true, true, 0
	k.commitLog = max(k.commitLog, wal.MinCommitLogBytes)
	k.idleAfter = time.Duration(1+r.IntN(4)) * time.Second
	k.stepDelay = []time.Duration{0, 10, 60}[r.IntN(3)] * time.Millisecond
	k.throughput = []int{1, 4, 64, 64}[r.IntN(4)]
	k.producers, k.pause = 1+r.IntN(2), 10*k.pause
}

// lastingKinds are the faults of one node or link beside which a seed checks progress.
var lastingKinds = []string{
	"kill", "power", "pause", "isolate", "cut", "mute", "refuse", "flap", "flap-node", "lag", "lag-link", "drop-large", "drop-large-node",
	"drop-entries", "bus-cut", "bus-isolate", "read-only", "full", "hang", "freeze",
	"lag", "flap-node", "drop-large-node", // twice as often, as raft alone does not replace such leaders
}

// drawFaults gives about half of the seeds that check liveness a fault that lasts to the end. The others have none, since the writes that
// check progress would wake the groups that earlier faults have left stuck.
func (p *Plan) drawFaults(r *rand.Rand) {
	part := func(percent int) time.Duration { return (p.For * time.Duration(percent) / 100).Round(time.Millisecond) }
	until := p.For
	if p.knobs.liveness && r.IntN(5) < 3 {
		until = part(50)
		f := drawFault(lastingKinds, r, p.Nodes, part(50+r.IntN(6)))
		f.For = p.For - f.At
		p.Faults = append(p.Faults, Fault{At: until, Kind: "heal"}, f)
		if r.IntN(3) == 0 {
			p.Faults = append(p.Faults, Fault{At: part(10), Kind: "bursts", For: part(90)})
		}
	}
	if p.knobs.liveness {
		for _, from := range []int{10, 55} {
			p.Faults = append(p.Faults, Fault{At: part(from + r.IntN(20)), Kind: "lull", For: 2*p.knobs.idleAfter + part(15)})
		}
	}
	// The faults of the bucket and those of members have their own pace, so that the many others don't crowd them out.
	for _, family := range []struct {
		kinds []faultKind
		pace  time.Duration
	}{{clusterFaults(), time.Second}, {groupFaults, 2 * time.Second}, {bucketFaults, 2 * time.Second}} {
		kinds := namesOf(family.kinds, func(kind string) bool { return p.admits(kind) && r.IntN(2) == 0 })
		if len(kinds) > 0 {
			p.Faults = append(p.Faults, drawOf(kinds, r, p.Nodes, 0, until, time.Duration(1+r.IntN(4))*family.pace)...)
		}
	}
	p.Faults = append(p.Faults, drawOf([]string{"transfer", "move"}, r, p.Nodes, 0, until, 15*time.Second)...)
	for i, f := range p.Faults {
		switch f.Kind {
		case "clock-ahead", "clock-behind": // two such clocks could be a majority, whose time counts
			p.Faults[i].A = 1 + int(p.Seed%uint64(p.Nodes))
		case "copy": // long enough for its collector to delete something
			p.Faults[i].For += 2 * garbageGrace
		}
	}
	slices.SortStableFunc(p.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}

// admits reports whether the plan has what a kind of fault strikes, and whether the broker promises to survive it there.
func (p *Plan) admits(kind string) bool {
	switch kind {
	case "wipe", "old-disk", "lose-disk", "rot", "rot-old", "rot-wipe":
		return !p.has("forks") // the atlas does not know prepared logs
	case "clock-ahead", "clock-behind":
		return p.Nodes >= 3
	case "bus-cut", "bus-isolate", "bus-late":
		return p.knobs.bus
	case "roll-back":
		return p.has(singleTopic)
	case "lose-object", "lose-manifest", "stop-tiering":
		return p.has(keptTopic)
	}
	is := func(k faultKind) bool { return k.kind == kind }
	return (p.has(groupWork, streamsWork) || !slices.ContainsFunc(groupFaults, is)) &&
		(p.has(tieredTopic) || !slices.ContainsFunc(bucketFaults, is))
}

// namesOf returns the names of the kinds that are wanted.
func namesOf(family []faultKind, wanted func(kind string) bool) (kinds []string) {
	for _, k := range family {
		if wanted(k.kind) {
			kinds = append(kinds, k.kind)
		}
	}
	return kinds
}

// Aim replaces the plan's faults by new ones: one per interval every on average, of these kinds only.
func (p *Plan) Aim(every time.Duration, kinds ...string) {
	p.Faults = drawOf(kinds, Stream(p.Seed, streamFaults), p.Nodes, 0, p.For, every)
}
