package sim_test

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/brokersim"
)

// These are the operations in which nodes go away, and the pairs of operations.

// outage is how long a fault lasts. It exceeds the silence that the fault may cost, so a client must recover while it lasts.
const outage = 25 * time.Second

func (d *simulatedDay) drawNode(name string) int {
	return 1 + d.plan.draw(d.plan.nodes(), "node for "+name)
}

// whileAway calls f. Meanwhile, the partitions that need the node for their majority are offline.
func (d *simulatedDay) whileAway(node int, f func()) {
	d.locked(func() { d.away[node] = true })
	f()
	d.locked(func() { delete(d.away, node) })
}

// fail takes a node away and brings it back.
func (d *simulatedDay) fail(node int, what string, leave func(*brokersim.Cluster), length time.Duration,
	comeBack func(*brokersim.Cluster)) {
	d.whileAway(node, func() {
		d.Inside(func(c *brokersim.Cluster) {
			d.disturbNode(c, node, what, func(p brokersim.PartitionProbe) bool { return p.Leader == node || p.Leader == 0 })
			leave(c)
		})
		time.Sleep(length)
		d.Inside(func(c *brokersim.Cluster) {
			comeBack(c)
			d.disturbNode(c, node, "is back", func(p brokersim.PartitionProbe) bool { return slices.Contains(p.Replicas, node) })
		})
	})
}

// disturbNode notes a fault that may cost only the node's clients and the partitions that it hits, or all if it hits their coordinator.
func (d *simulatedDay) disturbNode(c *brokersim.Cluster, node int, what string, hits func(brokersim.PartitionProbe) bool) {
	d.note("node %d %s", node, what)
	noted := disturbance{at: d.now(), cost: failure, node: node}
	d.addHits(c, &noted, hits)
	d.locked(func() { d.disturbances = append(d.disturbances, noted) })
}

func (d *simulatedDay) addHits(c *brokersim.Cluster, noted *disturbance, hits func(brokersim.PartitionProbe) bool) {
	noted.hitsCoordinator = noted.hitsCoordinator || slices.ContainsFunc(d.coordinators(c), hits)
	_, partitions := c.Probe(dayTopic)
	for i, p := range partitions {
		if hits(p) {
			noted.partitions = append(noted.partitions, int32(i))
		}
	}
}

// coordinators returns the partitions without which the day's consumers can't work on any of theirs.
func (d *simulatedDay) coordinators(c *brokersim.Cluster) (all []brokersim.PartitionProbe) {
	w := d.plan.way
	if _, offsets := c.Probe(msg.OffsetsTopic); len(offsets) > 0 && w.position != ownPosition && w.position != noPosition {
		all = append(all, offsets[msg.GroupPartition(dayGroup, len(offsets))])
	}
	if w.hasOutput {
		_, states := c.Probe(msg.TransactionsTopic)
		_, outputs := c.Probe(outputTopic)
		all = slices.Concat(all, states, outputs)
	}
	return all
}

// restartNodes leaves out a node that another operation has taken away.
func (d *simulatedDay) restartNodes() {
	for i := range d.plan.nodes() {
		node, isAway := 1+(d.drawNode(opRestart)+i)%d.plan.nodes(), false
		d.locked(func() { isAway = d.away[node] })
		if isAway {
			continue
		}
		d.whileAway(node, func() {
			d.disturb("node %d is told to stop", node)
			d.stopNode(node)
			time.Sleep(time.Second)
			d.Inside(func(c *brokersim.Cluster) { c.Restart(node) })
			d.disturb("node %d is back", node)
		})
		time.Sleep(cleanStop.silence)
	}
}

func (d *simulatedDay) stopNode(node int) {
	d.rush(func() { d.Inside(func(c *brokersim.Cluster) { c.StopNode(node) }) })
	for isDown := false; !isDown; time.Sleep(dayTick) {
		d.Inside(func(c *brokersim.Cluster) { isDown = c.IsDown(node) })
	}
	d.disturb("node %d has stopped", node)
}

func (d *simulatedDay) killNode() { d.kill(d.drawNode(opKill), 5*time.Second) }

func (d *simulatedDay) kill(node int, length time.Duration) {
	d.fail(node, "is killed", func(c *brokersim.Cluster) { c.Kill(node) }, length, func(c *brokersim.Cluster) { c.Restart(node) })
}

func (d *simulatedDay) freezeNode() { d.freeze(d.drawNode(opFreeze)) }

func (d *simulatedDay) freeze(node int) {
	frozenAt := d.now()
	d.fail(node, "is frozen", func(c *brokersim.Cluster) { c.Pause(node, outage) }, outage, func(*brokersim.Cluster) {})
	var all []*dayClient
	d.locked(func() { all = append(slices.Clone(d.running), d.publisher) })
	for _, c := range all {
		var usesOnly func(int) bool
		since := frozenAt
		d.locked(func() {
			usesOnly = c.usesOnly
			for _, v := range c.seen.visits { // it may have come from another node meanwhile
				since = max(since, v.from)
			}
		})
		if usesOnly != nil && usesOnly(node) {
			c.waited("its pings to notice a frozen node", time.Now().Add(since-d.now()))
		}
	}
}

func (d *simulatedDay) cutOffNode() {
	node := d.drawNode(opCutOff)
	d.fail(node, "is cut off from the others", func(c *brokersim.Cluster) { c.Isolate(node) }, outage,
		func(c *brokersim.Cluster) { c.Rejoin(node) })
}

func freezesSeveralNodes(p dayPlan) bool { return p.oneIn(2, "nodes freeze") }

// failSeveralNodes kills or freezes two or three of five nodes. With three, some partitions work without a controller.
func (d *simulatedDay) failSeveralNodes() {
	var faults sync.WaitGroup
	defer faults.Wait()
	for i := range 2 + d.plan.draw(2, "nodes that fail") {
		node := 1 + (d.drawNode(opSeveral)+i)%maxNodes
		if freezesSeveralNodes(d.plan) {
			faults.Go(func() { d.freeze(node) })
		} else {
			faults.Go(func() { d.kill(node, outage) })
		}
	}
}

// takePartitionOffline leaves a busy partition with one replica, and kills its node.
func (d *simulatedDay) takePartitionOffline() {
	node := d.drawNode(opOffline)
	d.disturb("partition 1 moves to node %d alone", node)
	d.Inside(func(c *brokersim.Cluster) { c.Move(dayTopic, 1, node) })
	time.Sleep(restTime)
	d.kill(node, outage)
}

// slowLinks gives the node that a drain would take a little less bandwidth than its load needs.
func (d *simulatedDay) slowLinks() {
	node, bandwidth := d.drawNode(opDrain), 1500
	switch {
	case d.plan.hasLargeRecords():
		bandwidth *= 100
	case d.plan.way.hasOutput: // each transaction has several entries
		bandwidth *= 10
	}
	d.note("the links of node %d carry %d bytes per second", node, bandwidth)
	d.Inside(func(c *brokersim.Cluster) {
		for other := 1; other <= d.plan.nodes(); other++ {
			c.SetBandwidth(node, other, bandwidth)
		}
	})
	slow := disturbance{at: d.now(), cost: cost{silence: outage + failure.silence}, node: node}
	for end := d.now() + outage; d.now() < end; time.Sleep(time.Second) { // the node may come to lead other partitions meanwhile
		d.Inside(func(c *brokersim.Cluster) {
			d.addHits(c, &slow, func(p brokersim.PartitionProbe) bool { return p.Leader == node })
		})
	}
	d.locked(func() { d.disturbances = append(d.disturbances, slow) })
	d.Inside(func(c *brokersim.Cluster) {
		c.RestoreBandwidth()
		d.disturbNode(c, node, "has its bandwidth again",
			func(p brokersim.PartitionProbe) bool { return slices.Contains(p.Replicas, node) })
	})
}

// A pair has one of pairedFaults, and one of pairedPlans that begins soon after it.
var (
	pairedFaults = []string{opKill, opFreeze, opCutOff, opSlowLink}
	pairedPlans  = []string{opRestart, opDrain, opMove, opDeploy}
)

// pairOf returns two operations as one. Its steps cost what those of the planned one do, since a fault notes its own cost.
func pairOf(fault, planned *operation) *operation {
	name := fmt.Sprint(fault.name, pairSeparator, planned.name)
	return &operation{
		name: name, cost: cost{silence: planned.silence, repeats: true},
		takesSeveralNodes: planned.name == opRestart && fault.name != opSlowLink,
		run: func(d *simulatedDay) {
			var both sync.WaitGroup
			defer both.Wait()
			both.Go(func() { fault.run(d) })
			time.Sleep(pairDelay(d.plan, name))
			planned.run(d)
		},
	}
}

// pairDelay returns how long after the first half of a pair the second one begins.
func pairDelay(p dayPlan, name string) time.Duration {
	delays := []time.Duration{time.Millisecond, 300 * time.Millisecond, 1500 * time.Millisecond, 4 * time.Second}
	return delays[p.draw(len(delays), "delay of "+name)]
}
