package cluster

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/ports"
)

// Cluster is a cluster of real nodes. Call its methods only on the test's goroutine.
type Cluster struct {
	t     testing.TB
	dir   string
	nodes []*Node
	wires *wires
	o     options
	// places are the addresses of all nodes that can be started.
	places []place
	security
}

// place holds the addresses of a node, whether it was started yet or not.
type place struct {
	kafka, http, peer, routes, nats, webSocket string
	through                                    map[string]string
	// advertisedRoutes is a proxy for BlockRoutes, since NATS servers also dial the addresses that they hear from each other.
	advertisedRoutes string
}

type options struct {
	nodes, room int
	static      map[string]string
	racks       []string
	clocks      []time.Duration
	segment     int64
	log         string
	direct      bool
	disks       int
	idleAfter   time.Duration
	roundTrip   time.Duration
	secure      bool
	tiered      bool
	users       map[string]string
	superUsers  []string
	name        string // tells the clusters of a Pair apart in logs
}

// Option configures a cluster.
type Option func(*options)

// Nodes sets how many nodes the cluster starts with, 3 by default. Their ids are 1 to n.
func Nodes(n int) Option { return func(o *options) { o.nodes = n } }

// Room sets how many nodes can be added later, 2 by default.
func Room(n int) Option { return func(o *options) { o.room = n } }

// Set sets a broker config on every node, by its Kafka name.
func Set(name, value string) Option { return func(o *options) { o.static[name] = value } }

// Racks sets the racks of the nodes, in the order of their ids.
func Racks(racks ...string) Option { return func(o *options) { o.racks = racks } }

// Clocks sets how far the nodes' clocks are ahead, in the order of the nodes' ids.
func Clocks(ahead ...time.Duration) Option { return func(o *options) { o.clocks = ahead } }

// SegmentBytes sets the size of the logs' segment files.
func SegmentBytes(n int64) Option { return func(o *options) { o.segment = n } }

// Disks sets how many data directories each node has, 1 by default.
func Disks(n int) Option { return func(o *options) { o.disks = n } }

// IdleAfter sets how long nobody has to write to a partition with one replica until its log is closed.
func IdleAfter(d time.Duration) Option { return func(o *options) { o.idleAfter = d } }

// RoundTrip puts a distance between any two nodes, from their start on, as between regions. Heal does not end it.
func RoundTrip(d time.Duration) Option { return func(o *options) { o.roundTrip = d } }

// LogLevel sets the log level of the nodes: debug, info or warn; info by default. A failed test prints their logs.
func LogLevel(level string) Option { return func(o *options) { o.log = level } }

// Direct connects the nodes without proxies, as in most clusters. If a node's process is killed, it is replaced as
// leader at once, instead of after its leases have expired. Cut and the other link faults have no effect, as there is
// no proxy to apply them.
func Direct() Option { return func(o *options) { o.direct = true } }

// Start starts a cluster and waits until all its nodes serve. The cluster is stopped at the end of the test.
func Start(t testing.TB, opts ...Option) *Cluster {
	t.Helper()
	c := prepare(t, opts)
	c.launchFirst()
	c.awaitReady()
	return c
}

// prepare returns a cluster that has its addresses, and no nodes yet.
func prepare(t testing.TB, opts []Option) *Cluster {
	t.Helper()
	o := options{nodes: 3, room: 2, static: map[string]string{}, log: "info"}
	for _, opt := range opts {
		opt(&o)
	}
	c := &Cluster{t: t, dir: t.TempDir(), wires: newWires(), o: o}
	c.wires.distance = o.roundTrip / 2
	t.Cleanup(c.end)
	c.makeCertificates()
	c.makeObjectStore()
	c.findPlaces()
	return c
}

func (c *Cluster) launchFirst() {
	c.t.Helper()
	for range c.o.nodes {
		c.launch()
	}
}

func (c *Cluster) awaitReady() {
	c.t.Helper()
	for _, n := range c.nodes {
		if err := n.awaitReady(); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *Cluster) findPlaces() {
	c.t.Helper()
	all := c.o.nodes + c.o.room
	free := ports.Free(c.t, 6*all)
	for i := range all {
		own := free[6*i:]
		c.places = append(c.places, place{own[0], own[1], own[2], own[3], own[4], own[5], map[string]string{}, ""})
	}
	if c.o.direct {
		return
	}
	for j, proxy := range ports.Free(c.t, all) {
		to := &c.places[j]
		to.advertisedRoutes = c.wires.layAt(c.t, proxy, msg.NoNode, idOf(j), to.routes)
		for i, from := range c.places {
			if i != j {
				from.through[to.peer] = c.wires.lay(c.t, idOf(i), idOf(j), to.peer)
				from.through[to.advertisedRoutes] = c.wires.lay(c.t, idOf(i), idOf(j), to.routes)
			}
		}
	}
}

func idOf(index int) msg.NodeID { return msg.NodeID(index + 1) }

// seeds returns the peer addresses of the first nodes.
func (c *Cluster) seeds() []string {
	var all []string
	for _, p := range c.places[:c.o.nodes] {
		all = append(all, p.peer)
	}
	return all
}

// launch starts the next node without waiting for it.
func (c *Cluster) launch() *Node {
	c.t.Helper()
	n := c.unusedNode()
	if err := n.launch(); err != nil {
		c.t.Fatal(err)
	}
	return n
}

// unusedNode returns the next node, which has neither a process nor data yet.
func (c *Cluster) unusedNode() *Node {
	c.t.Helper()
	i := len(c.nodes)
	p := c.places[i]
	n := &Node{ID: idOf(i), Kafka: p.kafka, NATS: p.nats, WebSocket: p.webSocket, HTTP: p.http, Peer: p.peer,
		Dir: filepath.Join(c.dir, fmt.Sprint("node", idOf(i))), t: c.t, cluster: c.o.name}
	n.Disks = []string{n.Dir}
	for d := 2; d <= c.o.disks; d++ {
		n.Disks = append(n.Disks, fmt.Sprint(n.Dir, "-disk", d))
	}
	n.spec = childSpec{
		ID: n.ID, Dir: n.Dir, OtherDirs: n.Disks[1:], Kafka: p.kafka, HTTP: p.http, Peer: p.peer, Routes: p.routes, NATS: p.nats,
		WebSocket: p.webSocket, Seeds: c.seeds(), Through: p.through, RoutesAdvertise: p.advertisedRoutes,
		Static: maps.Clone(c.o.static), Log: c.o.log,
		SegmentBytes: c.o.segment, IdleAfter: c.o.idleAfter, ObjectStore: c.ObjectStore(),
	}
	c.secureNode(&n.spec)
	if i < len(c.o.racks) {
		n.spec.Rack = c.o.racks[i]
	}
	if i < len(c.o.clocks) {
		n.spec.Ahead = c.o.clocks[i]
	}
	if err := n.openLog(c.dir); err != nil {
		c.t.Fatal(err)
	}
	c.nodes = append(c.nodes, n)
	return n
}

// Add starts one more node, which joins the cluster, and waits until it serves.
func (c *Cluster) Add() *Node {
	c.t.Helper()
	if len(c.nodes) == len(c.places) {
		c.t.Fatalf("the cluster has room for %d nodes: start it with more Room", len(c.places))
	}
	n := c.launch()
	if err := n.awaitReady(); err != nil {
		c.t.Fatal(err)
	}
	return n
}

// Node returns the node with an id. Ids begin at 1.
func (c *Cluster) Node(id msg.NodeID) *Node { return c.nodes[id-1] }

// All returns the nodes, ordered by id.
func (c *Cluster) All() []*Node { return slices.Clone(c.nodes) }

// Bootstrap returns the bootstrap addresses for Kafka clients: those of every node.
func (c *Cluster) Bootstrap() []string {
	var all []string
	for _, n := range c.nodes {
		all = append(all, n.Kafka)
	}
	return all
}

// NATS returns the URLs of all nodes for NATS clients, in the format that client libraries expect.
func (c *Cluster) NATS() string {
	return c.urls("nats://", func(n *Node) string { return n.NATS })
}

// WebSocket returns the URLs for NATS clients that use WebSocket.
func (c *Cluster) WebSocket() string {
	return c.urls("ws://", func(n *Node) string { return n.WebSocket })
}

func (c *Cluster) urls(scheme string, address func(*Node) string) string {
	var all []string
	for _, n := range c.nodes {
		all = append(all, scheme+address(n))
	}
	return strings.Join(all, ",")
}

// between returns the proxies between the nodes.
func (c *Cluster) between() *wires {
	c.t.Helper()
	if c.o.direct {
		c.t.Fatal("the nodes are linked directly: start the cluster without Direct for faults of its links")
	}
	return c.wires
}

// Cut drops everything between two nodes, in both directions, until Heal.
func (c *Cluster) Cut(a, b msg.NodeID) {
	c.CutOneWay(a, b)
	c.CutOneWay(b, a)
}

// CutOneWay drops what one node sends to another, until Heal.
func (c *Cluster) CutOneWay(from, to msg.NodeID) {
	c.between().change(func() { c.wires.cut[way{from, to}] = true })
}

// Isolate cuts a node off from all other nodes. Clients still reach it.
func (c *Cluster) Isolate(id msg.NodeID) {
	for _, n := range c.nodes {
		if n.ID != id {
			c.Cut(id, n.ID)
		}
	}
}

// HalfOpen breaks the current connections between two nodes without closing them, as a firewall does that has lost its
// state: everything sent on them disappears. New connections are accepted, but they are silent too until Heal, and only
// connections that are made afterwards work.
func (c *Cluster) HalfOpen(a, b msg.NodeID) {
	c.between().change(func() { c.wires.silent[way{a, b}], c.wires.silent[way{b, a}] = true, true })
}

// Refuse answers everything that one node sends to another with TCP resets, until Heal, as a firewall that rejects
// packets does. What the other node sends is let through, but it finds its connections gone, and the node receives
// neither resets nor answers.
func (c *Cluster) Refuse(from, to msg.NodeID) { c.between().refuse(way{from, to}) }

// Drop breaks all connections between two nodes at once, in both directions. The nodes can connect again.
func (c *Cluster) Drop(a, b msg.NodeID) {
	c.between().drop(way{a, b})
	c.between().drop(way{b, a})
}

// Delay delays everything from one node to another by the given time plus up to jitter, until Heal.
func (c *Cluster) Delay(from, to msg.NodeID, by, jitter time.Duration) {
	c.between().change(func() { c.wires.delay[way{from, to}] = delay{by, jitter} })
}

// LimitBandwidth limits the bytes per second that each connection carries from one node to another, until Heal. 0 means no limit.
func (c *Cluster) LimitBandwidth(from, to msg.NodeID, bytesPerSecond int) {
	c.between().change(func() { c.wires.bandwidth[way{from, to}] = bytesPerSecond })
}

// BlockRoutes closes the ports of all nodes' NATS routes until Heal, as a firewall does that only allows the links between nodes.
func (c *Cluster) BlockRoutes() {
	for _, p := range c.places {
		c.between().block(p.routes)
	}
}

// Heal ends all cuts, half-open links, refusals, blocked routes, delays and limits of bandwidth.
func (c *Cluster) Heal() {
	c.wires.change(func() {
		clear(c.wires.cut)
		clear(c.wires.silent)
		clear(c.wires.refused)
		clear(c.wires.blocked)
		clear(c.wires.delay)
		clear(c.wires.bandwidth)
	})
}

// KillAll kills every node at once.
func (c *Cluster) KillAll() {
	for _, n := range c.nodes {
		if n.Up() {
			n.child.Signal(os.Kill)
		}
	}
	for _, n := range c.nodes {
		n.Kill()
	}
}

// StartAll starts all stopped nodes at the same time, and waits until they serve.
func (c *Cluster) StartAll() {
	c.t.Helper()
	var started []*Node
	for _, n := range c.nodes {
		if n.Up() {
			continue
		}
		if err := n.launch(); err != nil {
			c.t.Fatal(err)
		}
		started = append(started, n)
	}
	for _, n := range started {
		if err := n.awaitReady(); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *Cluster) end() {
	for _, n := range c.nodes {
		n.end()
	}
	c.wires.takeDown()
}
