package main

import (
	"path/filepath"
	"testing"
)

func TestProtectedTopicsStayWhileTemporaryOnesGo(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\n")
	const protected = "is protected from deletion"
	test.want("", "topic alter dlq.jobs --set deletion.protection=true", "altered")
	test.want("", "topic delete dlq.jobs", protected, "exit 1")
	test.want("", "queue delete jobs --delete-topics", "nothing was changed", protected, "exit 1")
	test.eventually("queue list", "jobs 1 none jobs jobs.delayed dlq.jobs")

	test.wantHTTP("POST /console/api/settings", `{"topic.deletion.protection":"true"}`, "204")
	test.wantHTTP("DELETE /console/api/topics/orders", "", "422", protected)
	backup := filepath.Join(t.TempDir(), "backup")
	test.want("x\n", "produce orders", "produced")
	perf := perfTest{t, test.env}
	perf.want("topic backup orders --to " + backup)
	perf.want("topic restore " + backup + " --as again")
	test.want("", "topic describe again-restoring", "does not exist")
	test.want("", "topic delete again", protected, "exit 1")
	perf.want(briefPerf)
	perf.wantNoTopicLeft()

	test.want("", "topic alter orders --set deletion.protection=false", "altered")
	test.want("", "topic delete orders", "deleted orders")
}

func TestDeletingAnInternalTopicNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("a", "produce notes", "produced 1 record")
	test.want("", "consume notes --group readers --until-end", "a")
	test.want("", "topic delete notes __consumer_offsets", "has the committed offsets", "nothing was changed", "exit 1")
	test.want("", "topic list --internal", "notes", "__consumer_offsets")
	test.want("", "topic delete __consumer_offsets --accept-loss", "deleted __consumer_offsets\n",
		"! warning: __consumer_offsets was an internal topic, and had the committed offsets")
}
