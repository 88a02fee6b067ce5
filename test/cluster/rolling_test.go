package cluster

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// All nodes are restarted one by one, as for a new version.
func TestRollingRestartCausesNoProducerErrors(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	work := underLoad(t, c, 12, traffic.Dense)
	var longest time.Duration
	for _, n := range c.All() {
		work.Gap()
		if err := n.Stop(); err != nil {
			t.Fatal(err)
		}
		n.Start()
		poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
		longest = max(longest, work.Gap())
	}
	work.mustContinue("all were restarted")
	t.Logf("the longest time without an acknowledgement of any partition: %s", longest.Round(time.Millisecond))
	work.stopAndVerify()
}
