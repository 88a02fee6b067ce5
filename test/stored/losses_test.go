//go:build e2e

package stored

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

const (
	expiredTopic = "expired"
	lateGroup    = "latecomers"
)

// storedLoss is that of a group which had read one of four records.
var storedLoss = msg.Loss{Offsets: 3, To: 4}

// writeLoss lets retention delete records that a group has not read. The group then commits past them, so that only the stored offset
// tells of the loss.
func writeLoss(t *testing.T, n *process.Node) {
	cl := client(t, n)
	commit := func(at int64) {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: expiredTopic, At: at, LeaderEpoch: -1})
		must(t, kadm.NewClient(cl).CommitAllOffsets(patience(t), lateGroup, offsets))
	}
	createTopic(t, n, expiredTopic)
	for range storedLoss.To {
		put(t, cl, expiredTopic, "k", "deleted")
	}
	commit(storedLoss.To - storedLoss.Offsets)
	shortened, err := kadm.NewClient(cl).AlterTopicConfigs(patience(t), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}},
		expiredTopic)
	must(t, err)
	must(t, shortened[0].Err)
	poll.Until(t, "the loss to be counted", func() bool { return readLoss(t, n) == storedLoss })
	run(t, *writer, n, "topic", "alter", expiredTopic, "--set", "retention.ms=-1")
	commit(put(t, cl, expiredTopic, "k", "read") + 1)
}

func checkLoss(t *testing.T, n *process.Node) {
	t.Helper()
	if got := readLoss(t, n); got != storedLoss {
		t.Errorf("the loss of %s: got %+v, want %+v", lateGroup, got, storedLoss)
	}
}

func readLoss(t *testing.T, n *process.Node) msg.Loss {
	t.Helper()
	cl := client(t, n)
	defer cl.Close()
	losses, err := kafkaclient.Losses(patience(t), cl, lateGroup)
	must(t, err)
	return losses[expiredTopic][0]
}
