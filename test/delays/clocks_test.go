//go:build e2e

package delays

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/sim"
)

func TestNoRecordIsDeliveredByAClockThatNoMajorityConfirms(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		const day = 24 * time.Hour
		c := s.Client()
		createTopics(t, c, target, 1, 1)
		s.Publish(delayed("tomorrow", day))
		s.Cluster(func(c *sim.Cluster) {
			for id := 1; id <= 3; id++ {
				c.JumpClock(id, time.Duration(1+id)*day)
				c.Restart(id)
			}
		})
		time.Sleep(20 * time.Second)
		check(t, holds(t, c, target)())
		s.Cluster(func(c *sim.Cluster) { c.JumpClock(1, day) })
		s.Await(time.Minute, holds(t, c, target, "tomorrow"))
	}, sim.Nodes(3))
}
