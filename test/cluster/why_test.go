package cluster

import (
	"encoding/json"
	"os/exec"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// A member lags and is silent, but its session lasts. Then its coordinator is killed and loads the group again.
func TestWhyTellsASilentMemberFromAFailover(t *testing.T) {
	long.Test(t)
	t.Parallel()
	troupe := program.Troupe(t)
	c := Start(t, Nodes(1), Room(0))
	member, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DefaultProduceTopic("orders"), kgo.DisableAutoCommit(), kgo.HeartbeatInterval(9*time.Minute),
		kgo.SessionTimeout(10*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	if _, err := kadm.NewClient(member).CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := member.ProduceSync(t.Context(), kgo.StringRecord("1"), kgo.StringRecord("2")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := member.CommitRecords(t.Context(), franz.Poll(t, member, 1).Records()...); err != nil {
		t.Fatal(err)
	}
	awaitVerdict := func(want string) {
		t.Helper()
		poll.Until(t, "the verdict "+want, func() bool {
			out, _ := exec.Command(troupe, "group", "why", "billing", "--json", "--operator", c.Node(1).HTTP).Output()
			var story struct{ Verdict struct{ Reason string } }
			return json.Unmarshal(out, &story) == nil && story.Verdict.Reason == want
		})
	}
	awaitVerdict("no heartbeat")
	c.Node(1).Kill()
	c.Node(1).Start()
	awaitVerdict("failover")
}
