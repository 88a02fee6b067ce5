package main

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/long"
)

// awaitMetrics waits for a scrape that has a line for each regular expression.
func (test *txnTest) awaitMetrics(lines ...string) {
	test.Helper()
	for {
		got := test.wantHTTP("GET /metrics", "", "200")
		at := slices.IndexFunc(lines, func(l string) bool { return !regexp.MustCompile("\ntroupe_" + l + "\n").MatchString(got) })
		if at < 0 {
			return
		}
		if deadline, _ := test.ctx.Deadline(); deadline.Before(time.Now().Add(time.Second)) {
			test.Fatalf("got %s, want %s", regexp.MustCompile(`troupe_(group|queue)_.*}.*\n`).FindAllString(got, -1), lines[at])
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func TestMetricsShowQueuesAndPassOverEndedTransactions(t *testing.T) {
	long.Test(t)
	test := newCreatedQueue(t, "", "a:1\nb:2\n")
	test.work("jobs", 2, rejecting(1))
	produce := func(cl *kgo.Client, topic string, age time.Duration) {
		if err := cl.ProduceSync(test.ctx, &kgo.Record{Topic: topic, Timestamp: time.Now().Add(-age)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce(test.connect(), "jobs", 5000*time.Second)
	cl := test.connect(kgo.TransactionalID("mover"))
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		produce(cl, "orders", time.Duration(9000-2000*i)*time.Second)
		if err := cl.EndTransaction(test.ctx, end); err != nil {
			t.Fatal(err)
		}
	}
	test.want("", "group reset late --topic orders --to start --execute", "orders")
	test.want("", "group reset done --topic orders --to 3 --execute", "orders")
	const jobs, late, done = `{group="jobs",topic="jobs"} `, `{group="late",topic="orders"} `, `{group="done",topic="orders"} `
	test.awaitMetrics("queue_waiting_jobs"+jobs+"1", "queue_unfinished_jobs"+jobs+"1", "queue_locked_jobs"+jobs+"0",
		"queue_dead_jobs"+jobs+"1", "queue_oldest_job_age_seconds"+jobs+`5\d{3}(\.\d+)?`,
		"group_lag_records"+late+"4", "group_lag_seconds"+late+`7\d{3}(\.\d+)?`,
		"group_lag_records"+done+"1", "group_lag_seconds"+done+"0")
}
