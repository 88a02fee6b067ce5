package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

func TestCompactionReachesRecordsFromBeforeACrash(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		s.CreateTopic("table", 1)
		s.Publish(client.Message{Topic: "table", Key: []byte("k"), Value: []byte("old")},
			client.Message{Topic: "table", Key: []byte("k"), Value: []byte("new")})
		s.Cluster(func(c *sim.Cluster) { c.Kill(1) })
		s.Cluster(func(c *sim.Cluster) { c.Restart(1) })
		eager := map[string]string{"cleanup.policy": "compact", "max.compaction.lag.ms": "1000"}
		s.Await(time.Minute, func() error { return s.Client().Admin().SetTopicConfigs(t.Context(), "table", eager) })
		s.Await(time.Minute, func() error {
			time.Sleep(time.Second)
			for m, err := range s.Client().Consumer("table", client.UntilEnd()).Messages(t.Context()) {
				if err != nil || string(m.Value) != "new" {
					return fmt.Errorf("got the value %q and %v, want only the new value", m.Value, err)
				}
			}
			return nil
		})
	}, sim.Nodes(1), sim.Compaction())
}
