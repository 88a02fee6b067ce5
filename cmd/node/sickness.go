package node

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/cmd/node/disks"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/partitions/directories"
	"github.com/troupe/troupe/wal"
)

// newMonitor creates the monitor of the node's health. The rest of the node gets its clock, and a disk that it watches.
func (n *Node) newMonitor() {
	n.monitor = nodehealth.New(n.o.ID, n.o.Clock, n.durationConfig("clock.max.offset.ms"), n.log)
	if n.o.Disk == nil {
		n.o.Disk = wal.RealDisk()
	}
	n.o.Clock, n.o.Disk = n.monitor.Clock(), watchedDisk{n.o.Disk, &n.monitor.Operations}
}

func (n *Node) startMonitor() {
	n.monitor.Start(nodehealth.Hooks{
		Send:     func(to msg.NodeID, frame []byte) { n.deps.links.Send(to, peerlink.Urgent, peerlink.Health, frame) },
		SendBulk: func(to msg.NodeID, frame []byte) { n.deps.links.Send(to, peerlink.Bulk, peerlink.Health, frame) },
		Echo:     n.deps.transport.Echo,
		DiskFull: n.diskFull, Act: n.leaveSickNodes,
		Corrupt: func() bool { return len(n.actors.host.Corrupt()) > 0 },
		Defects: n.health.Defects, Overloaded: n.overloaded,
	})
	if n.directories != nil { // a simulation has no directories
		n.disks().WatchSpace(n.lifetime.running)
	}
}

// overloaded reports whether work queues for the processors, in the actors or on the links. A simulation has no links of its own.
func (n *Node) overloaded() bool {
	return n.actors.system.Overloaded() || n.network.links != nil && n.network.links.Behind()
}

func (n *Node) diskFull() bool {
	if n.directories == nil { // in a simulation
		return n.deps.store.Room(1) != nil
	}
	return n.directories.Full() ||
		slices.ContainsFunc(n.directories.Status(), func(d directories.Status) bool { return d.Err == nil && disks.OutOfInodes(d.Path) })
}

// fallsBehind reports whether a node's followers may stand still, now or when its stop ends.
func (n *Node) fallsBehind(node msg.NodeID) bool {
	s, _ := n.monitor.Status(node)
	return s.Stopping || s.Sick&(msg.FullDisk|msg.SlowDisk|msg.BrokenNetwork) != 0
}

// leaveSickNodes also disconnects Kafka clients from leaders that are stuck, as the end of the process would. They would wait for
// their own timeouts.
func (n *Node) leaveSickNodes(h nodehealth.Handover) {
	stuck := n.actors.host.LeaveSickNodes(h.Causes, h.CutOff)
	if server := n.gateways.kafka.Load(); stuck && server != nil {
		server.Disconnect("the node's disk hangs, and other nodes lead its partitions")
	}
}

// monitorNodes tells the monitor the other nodes of an image, including those that have yet to register. Nodes that are written off don't
// count for the clocks' majority, or a survivor would never have one.
func (n *Node) monitorNodes(i *metadata.Image) {
	var all []msg.NodeID
	for _, node := range i.Nodes() {
		all = append(all, node.ID)
	}
	for _, q := range i.Quorum() {
		all = append(all, q.Node)
	}
	slices.Sort(all)
	n.monitor.SetCluster(slices.DeleteFunc(slices.Compact(all), func(id msg.NodeID) bool {
		node, registered := i.Node(id)
		return id == n.o.ID || registered && node.WrittenOff()
	}))
}

// clockTimeout is how long a start waits for the first comparison of clocks.
const clockTimeout = time.Second

// awaitClock keeps clients waiting until the node knows the time with which it stamps their records.
func (n *Node) awaitClock(ctx context.Context) (err error) {
	for until := n.o.Clock.Now().Add(clockTimeout); err == nil && !n.monitor.KnowsTime() && n.o.Clock.Now().Before(until); {
		err = n.sleep(ctx, readyPollInterval)
	}
	return err
}

// watchedDisk counts the syncs in progress. Partitions count their own writes.
type watchedDisk struct {
	wal.Disk
	*nodehealth.Operations
}

func (d watchedDisk) Sync(f *os.File) error {
	defer d.End(d.Begin())
	return d.Disk.Sync(f)
}

func (d watchedDisk) SyncAll(dir *os.File) error {
	defer d.End(d.Begin())
	return d.Disk.SyncAll(dir)
}

func (d watchedDisk) WriteBack(f *os.File, off, n int64) error {
	defer d.End(d.Begin())
	return d.Disk.WriteBack(f, off, n)
}

func (d watchedDisk) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	defer d.End(d.Begin())
	return d.Disk.WriteAt(f, p, off)
}

func (d watchedDisk) WriteDirect(f *os.File, p []byte, off int64) error {
	defer d.End(d.Begin())
	return d.Disk.WriteDirect(f, p, off)
}
