//go:build e2e

package delays

import (
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

func TestIDOfADeliveredRecordOutlastsARestartForTheTargetsWindow(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		createTopics(t, c, target, 1, 1)
		check(t, c.Admin().SetTopicConfigs(t.Context(), target, map[string]string{"message.id.window.ms": "240000"}))
		publish := func(want bool) {
			t.Helper()
			_, duplicate, err := client.PublishOnce(t.Context(), c, "id", delayed("job", time.Second))
			check(t, err)
			if duplicate != want {
				t.Fatalf("got the duplicate %v, want %v", duplicate, want)
			}
		}
		s.Publish(delayed("without an id", time.Second))
		publish(false)
		for range 2 {
			time.Sleep(90 * time.Second)
			s.Cluster(func(c *sim.Cluster) { c.Restart(1) })
			time.Sleep(10 * time.Second)
			publish(true)
		}
		check(t, holds(t, c, staging, "job")())
		s.Await(time.Minute, func() error { return emptied(t.Context(), c, staging) })
		check(t, holds(t, c, target, "without an id", "job")())
	}, sim.Nodes(1))
}
