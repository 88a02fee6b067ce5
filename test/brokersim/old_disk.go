package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/wal"
)

// DiskCopy is a copy of a node's disk, like a backup or a snapshot.
type DiskCopy struct {
	directory string
	raftID    uint64
	logs      map[string]*memLog
	files     string // their directory, for logs in files
}

// CopyDisk copies a node's disk. The node continues to run.
func (c *Cluster) CopyDisk(id int) *DiskCopy {
	d := c.node(id).disk
	c.trace.line(c.Now(), "node %d: the disk is copied", id)
	was := &DiskCopy{directory: d.directory, raftID: d.raftID, logs: map[string]*memLog{}}
	for name, l := range d.logs {
		was.logs[name] = l.copied()
	}
	if d.ledger != nil {
		var err error
		if was.files, err = d.ledger.copied(); err != nil {
			c.violated("scratch", "%v", err)
		}
	}
	return was
}

// PutBack ends a node's process and replaces its disk by a copy. The node has then forgotten what it has acknowledged
// since, and its votes. Each copy can be used only once, and not after the disk itself was lost, because the cluster
// has replaced that disk.
func (c *Cluster) PutBack(id int, was *DiskCopy) {
	n := c.node(id)
	d := n.disk
	if was.directory != d.directory {
		return
	}
	had := d.reaches()
	c.PowerLoss(id)
	c.trace.line(c.Now(), "node %d: the disk is put back to an older copy", id)
	c.sometimes(putBack)
	d.had, d.raftID, d.logs = had, was.raftID, was.logs
	clear(d.promised)
	if d.ledger != nil {
		if err := d.ledger.putBack(was.files); err != nil {
			c.violated("scratch", "%v", err)
		}
	}
}

// copied returns a copy of the log, as a new process would find it.
func (l *memLog) copied() *memLog {
	was := *l
	was.frames, was.states = slices.Clip(was.frames), slices.Clone(was.states)
	was.durable, was.durableHard, was.asked, was.later = was.content, was.hard, nil, nil
	return &was
}

// disowned records that a replica has found that its log lacks entries that it had acknowledged.
func (d *disk) disowned(log string, by wal.Owner) {
	if by.Forgot {
		d.cluster.trace.line(d.cluster.Now(), "node %d: replica %d of partition %s has found out that it forgot what it acknowledged",
			d.life.node.id, by.Replica, log)
		d.cluster.sometimes(quarantined)
	}
}

// lookAround is the interval at which a node asks the others about itself.
const lookAround = 500 * time.Millisecond

// looksAround lets a process that has lost contact to its cluster, or has forgotten what it acknowledged, ask the other
// nodes which replica of the metadata log belongs to its node. If that is a newer one than its own, the process ends
// and starts again as the newer one (cmd/node/stale_replica.go).
func (n *node) looksAround(p *process) {
	c := n.cluster
	c.clock.AfterFunc(lookAround, func() {
		if p.life.dead || c.broken != nil {
			return
		}
		p.life.do(func() { n.maybeLeftBehind() })
		n.looksAround(p)
	})
}

func (n *node) maybeLeftBehind() {
	if !n.inside.Isolated() {
		return
	}
	c := n.cluster
	for _, other := range c.nodes {
		if p, _ := c.network.pairOf(n.id, other.id); p == nil || !c.network.open(p) {
			continue
		}
		if id := other.inside.RaftIDOf(n.id, n.disk.directory); id > n.disk.raftID {
			c.trace.line(c.Now(), "node %d: its replica %d of the metadata log was left behind, and is now replica %d", n.id, n.disk.raftID,
				id)
			n.disk.raftID = id
			c.Restart(int(n.id))
			return
		}
	}
}
