package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

// bucketFaults have no effect on a cluster without a bucket.
var bucketFaults = []faultKind{
	faultOfRequests("bucket-down", 0),   // all fail
	faultOfRequests("bucket-cut", 1),    // those of one node fail
	faultOfRequests("bucket-errors", 0), // some fail
	faultOfRequests("bucket-late", 0),   // writes fail, and take effect much later
	faultOfRequests("bucket-slow", 0),   // the responses to writes are late
	faultOfRequests("bucket-drops", 0),  // PUTs succeed without effect
	faultOfRequests("bucket-flips", 0),  // GETs return a wrong bit
	faultOfRequests("bucket-hides", 0),  // listings lack the claims
	faultOfBucket("copy", 0, (*bucket).startCopy),
	faultOfBucket("later-term", 0, (*bucket).putLaterTerm),
	faultOfBucket("roll-back", 0, (*bucket).rollBack),
	faultOfBucket("disks-low", 0, (*bucket).fillDisks),
	faultOfKept("lose-object", (*bucket).loseObject),
	faultOfKept("lose-manifest", (*bucket).loseManifest),
	faultOfKept("stop-tiering", (*bucket).stopTiering),
}

func faultOfBucket(kind string, nodes int, begin func(*bucket, Fault)) faultKind {
	return faultKind{kind, nodes, func(c *Cluster, f Fault) {
		if c.bucket != nil {
			c.logFault("%v", f)
			begin(c.bucket, f)
		}
	}, nil}
}

func faultOfRequests(kind string, nodes int) faultKind {
	return faultOfBucket(kind, nodes, func(b *bucket, f Fault) { b.until[bucketFault{kind, f.A}] = b.cluster.Now() + f.For })
}

// startCopy starts a second cluster from copies of all disks, and writes other records to it. There is one per run.
func (b *bucket) startCopy(f Fault) {
	c := b.cluster
	for _, n := range c.nodes {
		s := n.inside.Image().Collector()
		if b.copy != nil || n.disk.raftID == 0 || n.disk.ledger == nil || s.Suspended != "" || s.Adopting {
			return
		}
	}
	other, err := open(func(o *options) {
		*o = c.o
		o.seed, o.beside, o.to = ^c.o.seed, c, nil
	})
	if err != nil {
		c.violated("scratch", "%v", err)
		return
	}
	b.copy, b.check.claims = other, 0
	c.sometimes(clusterCopied)
	for _, t := range c.topics[1:] {
		if !msg.InternalTopic(t.name) {
			other.scribble(t.partitions[0], scribblePause)
		}
	}
	c.clock.AfterFunc(f.For, b.endCopy)
	c.clock.AfterFunc(garbageGrace*9/10, func() {
		// Nothing is promised if other faults keep the original from claiming. The copy may know its first token.
		if b.check.claims < 2 && len(c.suffered) > 1 {
			b.endCopy()
		}
	})
}

// inherit gives a node of a copy the disk of the original's.
func (n *node) inherit(from *node) (err error) {
	was := from.cluster.CopyDisk(int(from.id))
	d := n.disk
	n.starts, d.directory, d.raftID = from.starts, was.directory, was.raftID
	if d.ledger, err = newLedger(d); err != nil {
		return err
	}
	return d.ledger.putBack(was.files)
}

func (b *bucket) copyRuns() bool { return b.copy != nil && !b.copy.closed }

func (b *bucket) endCopy() {
	if !b.copyRuns() {
		return
	}
	b.cluster.logFault("the copy is stopped")
	for _, n := range b.copy.nodes {
		b.copy.Kill(int(n.id))
	}
	b.copy.healed = true
	b.copy.Stop()
}

// putLaterTerm adds an object such as a partition leaves that has lost its last terms.
func (b *bucket) putLaterTerm(Fault) {
	if t := b.cluster.topicNamed(tieredTopic); t != nil {
		key := remote.Key{Topic: t.partitions[0].Topic, Term: 1000}.String()
		b.objects[b.check.prefix+key], b.check.onlyCopies = []byte("records"), []string{key}
	}
}

// rollBack makes the only replica of singleTopic lose its last entries: by a power loss with write.caching, or else by an older disk.
// The replica moves away from the controller first, which must remember what the node has acknowledged.
func (b *bucket) rollBack(f Fault) {
	c := b.cluster
	t, id := c.topicNamed(singleTopic), c.Leader(msg.MetadataTopic, 0)%len(c.nodes)+1
	if t == nil {
		return
	}
	c.Move(singleTopic, 0, id)
	c.script("rollback", b.random, func(s *script) {
		for moved := false; !moved && !c.healed; s.sleep(500 * time.Millisecond) {
			_, state := c.serverOf(t.partitions[0])
			moved = state != nil && slices.Equal(state.Replicas, []msg.NodeID{msg.NodeID(id)})
		}
		was := c.CopyDisk(id)
		s.sleep(f.For)
		b.check.rolledBack(t.partitions[0])
		if c.knobs.caching {
			c.PowerLoss(id)
		} else {
			c.PutBack(id, was)
		}
		c.Restart(id)
	})
}
