package partitions

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/wal"
)

// The log of the earlier replica is deleted, while the actor runs or when it is started again. The new replica gets
// everything from its leader.
func TestReplicaIsReplacedOnItsNode(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 2)
		c.awaitSame(1)
		c.awaitSame(3) // so that it has something to drop
		c.tamperWith(func(from, to msg.NodeID, _ peerlink.Kind, p []byte) []byte {
			if to == 3 {
				return nil
			}
			return p
		})
		members := []msg.Placed{{Node: 1, RaftID: 1}, {Node: 2, RaftID: 2}, {Node: 3, RaftID: 9}}
		for _, n := range []msg.NodeID{1, 2, 3} {
			q, _ := c.nodes[n].host.Partition(clusterPartition)
			if err := q.Post(&msg.Assign{Members: members, Self: members[n-1].RaftID}); err != nil {
				t.Fatal(err)
			}
		}
		c.eventually("what it had is dropped", func() bool { return c.state(3).LogEnd == 0 && c.state(3).Err == nil })
		c.tamperWith(nil)
		c.eventually("the other replica has taken its place", func() bool {
			for _, m := range describeMembers(c) {
				if m.RaftID == 9 && !m.Learner {
					return true
				}
			}
			return false
		})
		c.awaitSame(1)
		c.down(3)
		log, err := wal.OpenStore(wal.Options{Dir: c.dir(3)})
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		l, err := log.Open(clusterPartition.String())
		if err != nil || l.Owner().Replica != 9 {
			t.Fatalf("the log belongs to %+v, %v", l.Owner(), err)
		}
	})
}

// describeMembers is the group as its leader lists it.
func describeMembers(c *cluster) []msg.Member {
	p, _ := c.nodes[c.leader()].host.Partition(clusterPartition)
	return p.View().Members()
}
