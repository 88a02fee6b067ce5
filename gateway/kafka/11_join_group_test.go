package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

func TestOnlyTheFirstJoinOfKafkaPythonWaitsForItsMetadata(t *testing.T) {
	for name, tt := range map[string]struct {
		library, member, initialDelay string
		want                          time.Duration
	}{
		"no initial delay":      {"kafka-python", "", "0", 150 * time.Millisecond},
		"a short initial delay": {"kafka-python", "", "100", 50 * time.Millisecond},
		"Kafka's default":       {"kafka-python", "", "3000", 0},
		"a later join":          {"kafka-python", "m", "0", 0},
		"another library":       {"apache-kafka-java", "", "0", 0},
	} {
		env, virtual, arrived := newTestEnv(t), clock.NewVirtual(time.Now()), make(chan time.Duration, 1)
		env.createTopic(msg.OffsetsTopic, 1)
		_, addr := env.startServer(func(o *Options) {
			o.Clock, o.Static["group.initial.rebalance.delay.ms"] = virtual, tt.initialDelay
			o.At = func(msg.NodeID, string) msg.Target {
				return fakeCoordinator(func(m msg.Message) error {
					arrived <- virtual.Passed()
					m.(*msg.JoinGroup).Answer(nil)
					return nil
				})
			}
		})
		c, versions := dial(t, addr), newAPIVersionsRequest(3)
		versions.ClientSoftwareName = tt.library
		roundTrip[*kmsg.ApiVersionsResponse](c, versions)
		c.send(&kmsg.JoinGroupRequest{Version: 7, Group: "g", MemberID: tt.member})
		poll.Until(t, "the join waits or has arrived", func() bool {
			next, waits := virtual.Next()
			return len(arrived) > 0 || waits && next <= tt.want
		})
		if len(arrived) == 0 {
			virtual.Advance(tt.want)
		}
		if got := <-arrived; got != tt.want {
			t.Errorf("%s: the coordinator got the join after %v, want %v", name, got, tt.want)
		}
		c.receive()
	}
}
