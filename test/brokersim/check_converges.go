package brokersim

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// restsFor is how long a cluster must stay converged, and without a tick.
const restsFor = 2 * time.Second

// converges checks that the cluster recovers without the help of clients, whose writes would wake a group that is stuck. Within
// healsWithin, every partition has a leader that all nodes name, a full ISR whose members have its records, and no ticks. Moves,
// repairs, uploads, retention and transactions have finished. Only then must every partition take a write. One that has lost its
// majority's disks must be reported instead.
func (c *Cluster) converges() {
	c.clients.hold()
	defer c.clients.release()
	if c.o.points {
		c.script("end of points", c.bucket.random, c.endPoints).background = true
	}
	late := c.Now() + healsWithin
	for since, ticks := c.Now(), c.ticks(); c.Now()-since < restsFor && c.broken == nil; ticks = c.ticks() {
		for _, g := range c.groups {
			for place := range g.places {
				g.Pause(place+1, never)
			}
		}
		c.Run(lookEvery)
		pending := c.unconverged()
		if pending == "" && c.ticks() != ticks && !slices.ContainsFunc(c.sacrificed, c.lostMajority) {
			pending = "replicas still tick now and then"
		}
		if pending == "" {
			continue
		}
		since = c.Now()
		if since >= late {
			c.violated("convergence", "%v after the last fault: %s", healsWithin, pending)
		}
	}
	c.trace.line(c.Now(), "every partition gets a write")
	c.writeToAll()
}

func (c *Cluster) ticks() (sum uint64) {
	for _, n := range c.nodes {
		sum += n.inside.Host().Ticks()
	}
	return sum
}

// allPartitions returns the metadata log and the partitions of all topics, watched or not.
func (c *Cluster) allPartitions() []msg.TopicPartition {
	all := slices.Clone(metadataLog.partitions)
	for _, t := range c.latestImage().Topics() {
		for p := range t.Partitions {
			all = append(all, msg.TopicPartition{Topic: t.ID, Partition: int32(p)})
		}
	}
	return all
}

// writeToAll allows each partition the time of one request, in which its leadership may still move off a node that was sick.
func (c *Cluster) writeToAll() {
	random, waiting := c.Stream(streamProbes+1), 0
	for _, id := range slices.DeleteFunc(c.allPartitions(), c.lostMajority) {
		waiting++
		c.script("probe", random, func(s *script) {
			for late := c.Now() + requestTimeout; !s.probe(id); s.sleep(probeAgain) {
				if c.Now() >= late {
					c.violated("convergence", "the cluster is at rest, and no write was acknowledged by %s", c.describe(id))
				}
			}
			waiting--
		}).background = true
	}
	for waiting > 0 && c.broken == nil {
		c.Run(retryAfter)
	}
}

// unconverged describes the first thing that is not as it should be, or returns "". So do the functions that it calls.
func (c *Cluster) unconverged() string {
	if c.takesPoints() {
		return "no restore point is taken"
	}
	all := c.allPartitions()
	for _, n := range c.nodes {
		if what := c.unconvergedNode(n, all); what != "" {
			return fmt.Sprintf("node %d %s", n.id, what)
		}
	}
	for _, id := range all {
		if what := c.unconvergedPartition(id); what != "" {
			return what + ": " + c.describe(id)
		}
	}
	if c.bucket == nil {
		return ""
	}
	_, what := c.unsettled()
	return what
}

func (c *Cluster) unconvergedNode(n *node, all []msg.TopicPartition) string {
	host, latest := n.inside.Host(), c.latestImage()
	switch {
	case !n.running():
		return "does not run"
	case n.inside.Image().Offset() != latest.Offset():
		return "lacks the latest metadata: " + c.describe(metadataLog.partitions[0])
	case !latest.Alive(n.id):
		return "is fenced"
	case len(host.Corrupt()) > 0:
		return "has not repaired " + c.describe(host.Corrupt()[0])
	case len(host.FileTransfers()) > 0:
		return "still fetches files"
	}
	for _, id := range host.All() {
		if !slices.Contains(all, id) {
			return "still has the deleted " + c.describe(id)
		}
	}
	return ""
}

func (c *Cluster) unconvergedPartition(id msg.TopicPartition) string {
	if c.lostMajority(id) {
		return c.unreported(id)
	}
	leader, led := c.serverOf(id)
	voters := c.voters(id)
	full := func(isr []msg.NodeID) bool {
		return len(isr) == len(voters) && !slices.ContainsFunc(voters, func(n *node) bool { return !slices.Contains(isr, n.id) })
	}
	switch {
	case leader == nil:
		return "nobody leads"
	case voters == nil:
		return "a move has not finished"
	case !full(led.InSync):
		return "the ISR is not full"
	}
	for _, n := range c.nodes {
		if l, _ := n.inside.Host().Leadership(id); l.Leader != leader.id || l.Epoch != led.Epoch || !full(l.InSync) {
			return fmt.Sprintf("node %d names leader %d in epoch %d with the ISR %v", n.id, l.Leader, l.Epoch, l.InSync)
		}
		p, here := n.partition(id)
		if assigned := id.Topic == msg.MetadataTopicID || slices.Contains(voters, n); here != assigned {
			return fmt.Sprintf("node %d has a replica: got %t, want %t", n.id, here, assigned)
		}
		if !here {
			continue
		}
		if what := cmp.Or(c.unconvergedReplica(n, id, p.View().State(), led), c.unexpired(n, id, led)); what != "" {
			return fmt.Sprintf("the replica on node %d %s", n.id, what)
		}
	}
	return ""
}

func (c *Cluster) unconvergedReplica(n *node, id msg.TopicPartition, s, led *msg.State) string {
	end := max(led.LogEnd, c.checks.committed.log(id).next)
	switch {
	case s.Err != nil:
		return "is offline"
	case s.Leader != led.Leader || s.Epoch != led.Epoch:
		return "does not follow the leader"
	case s.HighWatermark != end || s.LogStart != led.LogStart:
		return fmt.Sprintf("does not show the offsets %d..%d", led.LogStart, end)
	case s.LastStable != end:
		return "has an open transaction"
	case led.Tier != nil && (s.Tier == nil || s.Tier.Remote.End != led.Tier.Remote.End):
		return "does not know the last upload"
	case n.inside.Host().Ticking(id):
		return "still ticks"
	}
	return ""
}

// unexpired looks into the files of expiringTopic, since a log start only hides records.
func (c *Cluster) unexpired(n *node, id msg.TopicPartition, led *msg.State) string {
	if t := c.topicNamed(expiringTopic); t == nil || !slices.Contains(t.partitions, id) || n.jumped < 0 {
		return ""
	}
	if led.LogStart < led.HighWatermark {
		return "shows expired records"
	}
	if n.disk.ledger == nil {
		return ""
	}
	files, _ := filepath.Glob(filepath.Join(n.disk.ledger.dir, "partitions", id.String(), "*")) // the pattern is valid
	for _, path := range slices.DeleteFunc(files, func(path string) bool { return !segments.MatchString(path) }) {
		content, err := os.ReadFile(path)
		if err != nil {
			return "can't be read: " + err.Error()
		}
		for _, b := range c.checks.committed.log(id).batches {
			// The header of a batch with one record has its timestamp twice.
			if stamp := binary.BigEndian.AppendUint64(nil, uint64(b.time)); bytes.Contains(content, bytes.Repeat(stamp, 2)) {
				return fmt.Sprintf("keeps the expired record %d in the file %s", b.base, filepath.Base(path))
			}
		}
	}
	return ""
}

// unreported checks that all nodes show a partition without a majority as offline, and as lost if no replica is left.
func (c *Cluster) unreported(id msg.TopicPartition) string {
	p := c.assignment(id)
	survives := slices.ContainsFunc(p.Replicas, func(r metadata.Replica) bool { return !c.isLost(r) })
	if got := c.latestImage().Lost(p); got == survives {
		return fmt.Sprintf("reported as lost: got %t, want %t", got, !survives)
	}
	for _, n := range c.nodes {
		if l, _ := n.inside.Host().Leadership(id); l.Leader != msg.NoNode {
			return fmt.Sprintf("the majority's disks are lost, and node %d names leader %d", n.id, l.Leader)
		}
	}
	return ""
}
