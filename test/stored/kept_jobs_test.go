//go:build e2e

package stored

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/test/process"
)

var keepingQueue = queue{"payouts", "payouts"}

// finishedRetention is 200 years.
const finishedRetention = "6307200000000"

// writeKeptJobs leaves a finished and an unfinished job in a queue that needs feature level 12.
func writeKeptJobs(t *testing.T, n *process.Node) {
	q, cl := keepingQueue, client(t, n)
	run(t, *writer, n, "queue", "create", q.topic, "--partitions", "1", "--keep-unfinished",
		"--set-topic", "finished.retention.ms="+finishedRetention)
	put(t, cl, q.topic, "finished", "job")
	q.acknowledge(t, n, "accept", q.take(t, n, "finished #1")[0])
	put(t, cl, q.topic, "unfinished", "job")
}

func continueKeptJobs(t *testing.T, n *process.Node) {
	q := keepingQueue
	described, err := kadm.NewClient(client(t, n)).DescribeTopicConfigs(patience(t), q.topic)
	must(t, err)
	got := map[string]string{}
	for _, c := range described[0].Configs {
		got[c.Key] = c.MaybeValue()
	}
	for name, want := range map[string]string{"retention.ms": "-1", "finished.retention.ms": finishedRetention} {
		if got[name] != want {
			t.Errorf("%s of %s: got %q, want %q", name, q.topic, got[name], want)
		}
	}
	checkUpTo(t, n, q.topic, "0 finished=job", "1 unfinished=job")
	q.acknowledge(t, n, "accept", q.take(t, n, "unfinished #1")[0])
}
