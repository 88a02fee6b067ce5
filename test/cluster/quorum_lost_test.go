package cluster

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// recoverQuorum makes a node the only voter of the metadata log, as `troupe cluster recover` does.
func recoverQuorum(n *Node) error {
	resp, err := http.Post(fmt.Sprintf("http://%s/admin/metadata/recover-unsafe", n.HTTP), "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, text)
	}
	return nil
}

// quorum returns how many nodes vote on the metadata log, or 0 while it has learners: one may be about to replace a lost voter.
func (o operator) quorum(t testing.TB) int {
	t.Helper()
	log := o.metadataLog(t)
	if len(log.Observers) > 0 {
		return 0
	}
	return len(log.CurrentVoters)
}

// metadataLog returns the voters and the leader of the metadata log. It waits until there is a leader.
func (o operator) metadataLog(t testing.TB) kmsg.DescribeQuorumResponseTopicPartition {
	t.Helper()
	q := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic, topic.Partitions = msg.MetadataTopic, []kmsg.DescribeQuorumRequestTopicPartition{{}}
	q.Topics = append(q.Topics, topic)
	var answer *kmsg.DescribeQuorumResponse
	poll.Until(t, "the metadata log has a leader", func() bool {
		var err error
		answer, err = q.RequestWith(t.Context(), o.raw)
		return err == nil && len(answer.Topics) == 1 && len(answer.Topics[0].Partitions) == 1
	})
	return answer.Topics[0].Partitions[0]
}

// Two of three nodes are lost, and with them the majority of the metadata log and of every partition. An operator
// recovers the cluster from the third. Later one of the others returns with its data directory, and one without.
func TestClusterIsRecoveredFromItsLastNode(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3), Room(0))
	adm := admin(t, c)
	adm.create(t, "orders", 3, nil)
	if err := produceOne(t, c, "orders", "one"); err != nil {
		t.Fatal(err)
	}
	adm.awaitCopies(t, "orders", 3)
	survivor := c.Node(3)
	if err := recoverQuorum(survivor); err == nil {
		t.Fatal("a metadata log that has a leader was recovered")
	}
	c.KillAll()
	if err := survivor.launch(); err != nil {
		t.Fatal(err)
	}
	var err error
	poll.Until(t, "the metadata is recovered", func() bool {
		err = recoverQuorum(survivor)
		return err == nil
	})
	poll.Until(t, "the partition is recovered", func() bool { return adm.recover(t, survivor, "orders", 3) == nil })
	if err := survivor.awaitReady(); err != nil {
		t.Fatalf("the survivor does not start: %v", err)
	}
	if err := produceOne(t, c, "orders", "two"); err != nil {
		t.Fatalf("the recovered partition takes nothing: %v", err)
	}
	back, wiped := c.Node(1), c.Node(2)
	if err := back.launch(); err != nil {
		t.Fatal(err)
	}
	back.AwaitExit()
	if !strings.Contains(back.Log(), "was left behind") {
		t.Error("the node that was left behind ended without saying why")
	}
	wiped.Wipe()
	for _, n := range []*Node{back, wiped} {
		if err := n.launch(); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range []*Node{back, wiped} {
		if err := n.awaitReady(); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "there are three replicas again", func() bool { return adm.isReplicated(t, "orders", 3) })
	poll.Until(t, "all three vote on the metadata again", func() bool { return adm.quorum(t) == 3 })
	survivor.Kill()
	if err := produceOne(t, c, "orders", "three"); err != nil {
		t.Fatal(err)
	}
	if got := consume(t, c, "orders", 3); !slices.Equal(got, []string{"one", "two", "three"}) {
		t.Errorf("the topic holds %v", got)
	}
}
