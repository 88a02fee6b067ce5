package cluster

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestLagOfADeadFormerLeaderGrows(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Direct())
	adm := admin(t, c)
	adm.create(t, "orders", 3, nil)
	adm.awaitInSync(t, "orders", 3)
	c.Node(adm.leaderOf(t, "orders", 0)).Kill()
	poll.NoError(t, func() error {
		produceNumbered(t, c, "orders", 0, 100)
		shown := c.Node(adm.leaderOf(t, "orders", 0)).metrics(t)
		if seconds, records := shown["troupe_replicas_lag_seconds"], shown["troupe_replicas_lag_records"]; seconds < 2 || records < 100 {
			return fmt.Errorf("got a lag of %v s and %v records, want at least 2 s and 100", seconds, records)
		}
		return nil
	})
}
