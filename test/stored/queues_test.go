//go:build e2e

package stored

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

const (
	jobs        = "jobs" // the key of each record says what became of it
	deadLetters = "dlq.jobs"
	workers     = "workers" // the share group
)

// queue is a share group with its topic.
type queue struct{ group, topic string }

var plainQueue = queue{workers, jobs}

func writeQueue(t *testing.T, n *process.Node) {
	createTopic(t, n, jobs)
	createTopic(t, n, deadLetters, "errors.deadletterqueue.group.enable=true")
	run(t, *writer, n, "group", "alter", workers, "--set", "share.auto.offset.reset=earliest",
		"--set", "errors.deadletterqueue.topic.name="+deadLetters, "--set", "errors.deadletterqueue.copy.record.enable=true")
	cl := client(t, n)
	for _, key := range []string{"first", "retried", "dead", "accepted"} {
		put(t, cl, jobs, key, "job")
	}
	receipts := plainQueue.take(t, n, "first #1", "retried #1", "dead #1", "accepted #1")
	plainQueue.acknowledge(t, n, "reject", receipts[2])
	readUpTo(t, n, deadLetters, 0, kgo.ReadUncommitted())
	plainQueue.acknowledge(t, n, "accept", receipts[0])
	plainQueue.acknowledge(t, n, "release", receipts[1]+"?delay=1")
	plainQueue.acknowledge(t, n, "accept", receipts[3])
	put(t, cl, jobs, "waiting", "job")
}

// continueQueue takes the unfinished jobs, has the stored dead letter sent back, and causes another one.
func continueQueue(t *testing.T, n *process.Node) {
	receipts := plainQueue.take(t, n, "retried #2", "waiting #1")
	plainQueue.acknowledge(t, n, "accept", receipts[0])
	run(t, program.Troupe(t), n, "group", "redrive", workers)
	plainQueue.take(t, n, "dead #1")
	plainQueue.acknowledge(t, n, "reject", receipts[1])
	checkUpTo(t, n, deadLetters, "0 dead=job", "1 waiting=job")
}

// continueRestoredQueue expects all jobs from the first unfinished one on, as a backup has only a group's start offset and configs.
func continueRestoredQueue(t *testing.T, n *process.Node) {
	receipts := plainQueue.take(t, n, "retried #1", "dead #1", "accepted #1", "waiting #1")
	plainQueue.acknowledge(t, n, "reject", receipts[3])
	checkUpTo(t, n, deadLetters, "0 dead=job", "1 waiting=job")
}

// take compares the next jobs, as "KEY #DELIVERY_COUNT" and by offset, and returns their receipts.
func (q queue) take(t *testing.T, n *process.Node, want ...string) (receipts []string) {
	t.Helper()
	type job struct {
		Key, Receipt string
		Offset       int
		Count        int `json:"delivery_count"`
	}
	var all []job
	for ctx := patience(t); len(all) < len(want) && ctx.Err() == nil; {
		var taken struct{ Jobs []job }
		must(t, json.Unmarshal([]byte(call(t, n, http.MethodPost, "/queues/"+q.group+"/take/"+q.topic+"?limit=10&wait=1", "")), &taken))
		all = append(all, taken.Jobs...)
	}
	slices.SortFunc(all, func(a, b job) int { return a.Offset - b.Offset })
	var got []string
	for _, j := range all {
		got = append(got, fmt.Sprintf("%s #%d", j.Key, j.Count))
		receipts = append(receipts, j.Receipt)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("jobs: got %q, want %q", got, want)
	}
	return receipts
}

func (q queue) acknowledge(t *testing.T, n *process.Node, outcome, receipt string) {
	t.Helper()
	call(t, n, http.MethodPost, "/queues/"+q.group+"/"+outcome+"/"+receipt, "")
}
