package partitions

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestVerifyRepairsDamageFromOtherReplicas(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 30)
		sick := c.follower()
		c.awaitSame(sick)
		verify := func() (found Verified) {
			t.Helper()
			reported := 0
			if err := c.nodes[sick].host.Verify(t.Context(), 0, func(v Verified) { found, reported = v, reported+1 }); err != nil {
				t.Fatal(err)
			}
			if reported != 1 || found.Bytes == 0 {
				t.Fatalf("%d logs were reported, the last as %+v", reported, found)
			}
			return found
		}
		if v := verify(); len(v.Damage) > 0 {
			t.Fatalf("damage in an intact log: %+v", v.Damage)
		}
		c.corrupt(sick, 1)
		if v := verify(); len(v.Damage) != 1 || !v.Repaired {
			t.Errorf("a damaged log was reported as %+v", v)
		}
		if v := verify(); len(v.Damage) > 0 {
			t.Errorf("damage after the repair: %+v", v.Damage)
		}
		c.awaitSame(sick)
	})
}

func TestVerifyReportsALogThatCannotBeOpened(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 5)
		sick := c.follower()
		c.nodes[sick].logs.failed.Store(true)
		c.nodes[sick].host.ReopenLog(clusterPartition)
		c.eventually("the replica to go offline", func() bool { return errors.Is(c.state(sick).Err, kerr.KafkaStorageError) })
		var got []Verified
		err := c.nodes[sick].host.Verify(t.Context(), 0, func(v Verified) { got = append(got, v) })
		if err != nil || len(got) != 1 || len(got[0].Damage) != 1 || got[0].Repaired {
			t.Errorf("got %+v, %v, want one corrupt log that is not repaired", got, err)
		}
	})
}
