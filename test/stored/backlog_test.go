//go:build e2e

package stored

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

var orderedQueue = queue{"couriers", "parcels"}

// blockedJobs is more than a queue keeps in memory for one key, so the last ones form a backlog.
const blockedJobs = 260

// writeBacklog leaves a lost job, a failed one that blocks its key, and finished ones after those.
func writeBacklog(t *testing.T, n *process.Node) {
	q, cl := orderedQueue, client(t, n)
	createTopic(t, n, q.topic)
	run(t, *writer, n, "group", "alter", q.group, "--set", "share.auto.offset.reset=earliest", "--set", "share.ordering=key")
	put(t, cl, q.topic, "lost", "")
	var failing []*kgo.Record
	for range 1 + blockedJobs {
		failing = append(failing, &kgo.Record{Topic: q.topic, Key: []byte("failing")})
	}
	must(t, cl.ProduceSync(patience(t), failing...).FirstErr())
	put(t, cl, q.topic, "accepted", "")
	receipts := q.take(t, n, "lost #1", "failing #1", "accepted #1")
	q.acknowledge(t, n, "release", receipts[0]+"?delay=3600")
	q.acknowledge(t, n, "release", receipts[1])
	deleted, err := kadm.NewClient(cl).DeleteRecords(patience(t), kadm.Offsets{q.topic: {0: {Topic: q.topic, At: 1}}})
	must(t, err, deleted.Error())
	awaitLostJob(t, n)
	q.acknowledge(t, n, "accept", receipts[2])
}

// continueBacklog expects the blocked jobs one at a time, and no other stored one.
func continueBacklog(t *testing.T, n *process.Node) {
	q := orderedQueue
	awaitLostJob(t, n)
	q.acknowledge(t, n, "accept", q.take(t, n, "failing #2")[0])
	for range blockedJobs {
		q.acknowledge(t, n, "accept", q.take(t, n, "failing #1")[0])
	}
	put(t, client(t, n), q.topic, "new", "")
	q.take(t, n, "new #1")
}

func awaitLostJob(t *testing.T, n *process.Node) {
	t.Helper()
	const want = `"lost":1,`
	poll.NoError(t, func() error {
		got := strings.ReplaceAll(call(t, n, http.MethodGet, "/admin/groups/"+orderedQueue.group+"/queue", ""), " ", "")
		return poll.Want(strings.Contains(got, want), "the queue: got %s, want %s", got, want)
	})
}
