package brokersim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
	inside "github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

// node is a machine with a disk and a process.
type node struct {
	cluster *Cluster
	id      msg.NodeID
	disk    *disk
	// starts counts the node's processes.
	starts int
	// joining means that the disk is empty and the node tries to join the cluster.
	joining bool
	// jumped is how far the time of day was set forward.
	jumped time.Duration
	// starvedUntil is until when the machine is short of processors.
	starvedUntil time.Duration
	// resumedAt is when its last pause has ended.
	resumedAt time.Duration

	// This is the current process, or the last one.
	*process
}

// process is the state that a start creates and that is lost when the process ends.
type process struct {
	life   *life
	clock  nodeClock
	port   *port
	relay  *relay.Relay
	bus    *busPort // nil without the knob
	inside *inside.Simulated
	// dialed counts the links that the process has dialed.
	dialed uint64
	// shown are the partitions that have published a view since they were last checked.
	shown []msg.TopicPartition
	// wires are the connections of Kafka clients, including closed ones.
	wires []*wire
	// nats is nil unless a test uses NATS clients.
	nats *natsServer
}

func (n *node) running() bool  { return !n.life.dead && !n.life.paused }
func (n *node) now() time.Time { return n.clock.Now() }

func (n *node) incarnation() string { return fmt.Sprint("start ", n.starts, " of node ", n.id) }

func (n *node) rack() string {
	if racks := n.cluster.knobs.racks; racks > 0 {
		return fmt.Sprint("r", (int(n.id)-1)%racks+1)
	}
	return ""
}

// start starts a process with the data on the disk.
func (n *node) start() {
	c := n.cluster
	n.starts++
	life := &life{node: n}
	p := &process{life: life, port: &port{life: life, handlers: map[peerlink.Kind]func(msg.NodeID, []byte){}}}
	p.clock = nodeClock{life, time.Duration(c.random.IntN(1+int(c.knobs.skew))) - c.knobs.skew/2,
		c.knobs.drift * (c.random.Float64()*2 - 1)}
	p.relay = relay.New(relay.Options{
		Self: n.id, Links: p.port, Clock: p.clock,
		Up:   func(peer msg.NodeID) { p.inside.RouteUp(peer) },
		Down: func(peer msg.NodeID) { p.inside.RouteDown(peer) },
	})
	before := n.process
	n.process, n.disk.life = p, life
	store, files, err := n.disk.mount(p)
	if err != nil {
		n.doesNotStart(before, err)
		return
	}
	o := inside.Options{
		ID: n.id, Clock: p.clock, Dispatcher: life, Log: c.log, Random: n.disk.bytes, Static: c.static, NATS: "simulated",
		Rack: n.rack(),
	}
	if c.knobs.files {
		o.IdleAfter = c.knobs.idleAfter
	}
	if c.bucket != nil {
		client := bucketClient{c.bucket, life}
		o.ObjectStore, o.Go = client, client.start
	}
	p.inside, err = inside.NewSimulated(o, inside.Environment{
		Cluster: c.o.id, Secret: "secret", Directory: n.disk.directory, Incarnation: n.incarnation(),
		RaftID: n.disk.raftID, Founders: c.founders(), Kafka: n.endpoint(), Store: store, Files: files, Actors: actorPort{p.relay},
		Calls: p.relay, Frames: replicatest.PoisonedFrames{}, Bus: n.openBus(), Block: life.block,
		Transport: func(host func() *partitions.Host) partitions.Transport {
			return partitions.NewPeersWithRunner(p.relay, host, life.Schedule)
		},
		Shown: n.shows, AssertionFailed: n.assertionFailed,
		Marked: func(isGarbage func(string) bool) { c.bucket.check.marked(life, isGarbage) },
		Announce: func(to msg.NodeID, frame []byte) bool {
			return p.relay.Send(to, peerlink.Urgent, peerlink.Leaders, frame)
		},
	})
	if err != nil {
		c.violated("start", "node %d did not start: %v", n.id, err)
		return
	}
	p.relay.Handle(peerlink.Leaders, p.inside.HandleAnnouncements)
	p.relay.Handle(peerlink.Files, p.inside.Host().ReceiveFiles)
	if c.guests != nil && c.guests.nats {
		n.serveNATS()
	}
	if c.atStart != nil {
		c.atStart(n)
	}
	n.looksAround(p)
}

// startsAgain is the delay before a process is started again whose disk has prevented its start.
const startsAgain = time.Second

// doesNotStart handles a process that can't open its directory. If that is due to disk errors, it is started again
// later. Otherwise it is a violation.
func (n *node) doesNotStart(before *process, why error) {
	c, life := n.cluster, n.life
	life.end()
	if before == nil || !errors.Is(why, errIO) {
		c.violated("start", "node %d can't open its directory: %v", n.id, why)
	}
	if before == nil {
		return
	}
	n.inside = before.inside // which has ended too
	c.trace.line(c.Now(), "node %d: does not start: %v", n.id, why)
	n.disk.treacherous = false
	c.clock.AfterFunc(startsAgain, func() {
		if n.life == life {
			n.start()
		}
	})
}

// endpoint returns the node's address for Kafka clients.
func (n *node) endpoint() metadata.Endpoint {
	return metadata.Endpoint{Host: fmt.Sprint("node", n.id), Port: kafkaPort}
}

// founders returns the first voters of the metadata log: all nodes, with their first disks.
func (c *Cluster) founders() (all []metadata.Replica) {
	for _, n := range c.nodes {
		all = append(all, metadata.Replica{Node: n.id, Directory: directory(n.id, 0), RaftID: uint64(n.id)})
	}
	return all
}

// partition returns the node's replica of a partition.
func (n *node) partition(id msg.TopicPartition) (msg.Partition, bool) {
	return n.inside.Host().Partition(id)
}

// end ends the process.
func (n *node) end(power bool) {
	n.life.end()
	n.disk.thaw()
	if !slices.ContainsFunc(n.cluster.nodes, func(n *node) bool { return !n.life.dead }) {
		n.cluster.sometimes(allDown)
	}
	n.cluster.network.lost(n, power)
	n.hangUp(power)
	n.disk.crash(power)
	n.cluster.forget(n)
}
