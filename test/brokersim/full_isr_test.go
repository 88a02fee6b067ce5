package brokersim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// replaceDiskUntil gives a node an empty disk, and returns in the millisecond in which its replacement seems complete.
func replaceDiskUntil(t *testing.T, c *Cluster, id int, complete func() bool) {
	t.Helper()
	c.Wipe(id)
	c.Run(3 * time.Second)
	c.Restart(id)
	for late := c.Now() + 10*time.Second; !complete(); c.Run(time.Millisecond) {
		if c.Now() > late || c.Broken() != nil {
			t.Fatalf("got no replacement on node %d, and the violation %v, want one within 10 s", id, c.Broken())
		}
	}
}

func TestAnyNodeMayFailOnceAReplacementHasFilledTheISR(t *testing.T) {
	for victim := 1; victim <= 3; victim++ {
		t.Run(fmt.Sprint("node ", victim), func(t *testing.T) {
			c := ward(t, false, nil, nil)
			led := slices.Index(c.orderLeaders(), 1)
			replaceDiskUntil(t, c, 3, func() bool { return len(c.state(c.node(1), "orders", led).InSync) == 3 })
			c.Kill(victim)
			c.Run(5 * time.Second)
			if c.Leader("orders", led) == 0 {
				t.Error("got no leader, want one of the two other replicas")
			}
		})
	}
}

func TestControllerMayFailOnceDescribeQuorumListsAReplacement(t *testing.T) {
	c := ward(t, false, nil, nil)
	describe := func(at int, wait time.Duration) (log kmsg.DescribeQuorumResponseTopicPartition) {
		response, _ := c.call(at, &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
			{Topic: msg.MetadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}, wait)
		if r, ok := response.(*kmsg.DescribeQuorumResponse); ok && len(r.Topics) == 1 {
			log = r.Topics[0].Partitions[0]
		}
		return log
	}
	controller := int(describe(1, time.Second).LeaderID)
	wiped, begun := controller%3+1, false
	for id := 1; id <= 3; id++ { // so that a client learns of a commit before the followers do
		c.SetRoundTrip(id, id%3+1, 60*time.Millisecond)
	}
	replaceDiskUntil(t, c, wiped, func() bool {
		log := describe(controller, 10*time.Millisecond)
		begun = begun || len(log.Observers) > 0
		return begun && len(log.Observers) == 0 && len(log.CurrentVoters) == 3
	})
	c.Isolate(controller)
	c.Run(5 * time.Second)
	if got := int(describe(wiped, time.Second).LeaderID); got == 0 || got == controller {
		t.Errorf("got the controller %d, want a successor of %d", got, controller)
	}
}
