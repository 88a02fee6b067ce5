package partitions

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// Two of three nodes are gone, and the third gets the request.
func TestUnsafeRecoveryWithRealLog(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 2)
		c.awaitSame(1)
		c.down(2)
		c.down(3)
		ask := func() error {
			done := make(chan error, 1)
			q := &msg.RecoverUnsafe{Completion: msg.Completion{Done: func(err error) { done <- err }}}
			p, _ := c.nodes[1].host.Partition(clusterPartition)
			if err := p.Post(q); err != nil {
				return err
			}
			return <-done
		}
		c.eventually("the recovery", func() bool { return ask() == nil })
		c.fill(2, 1)
		if s := c.state(1); s.Lease != nil || len(s.Replicas) != 1 {
			t.Fatalf("%+v", s)
		}
		c.down(1)
		c.up(1)
		c.fill(3, 1)
	})
}
