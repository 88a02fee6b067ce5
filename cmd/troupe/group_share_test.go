package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// newQueueTest has the topic jobs with these numbers of records, and the configs of the share group mailer.
func newQueueTest(t *testing.T, counts ...int) *txnTest {
	test := newTxnTest(t)
	test.fill("jobs", counts...)
	test.want("", "topic create dlq.jobs -p 1 --set errors.deadletterqueue.group.enable=true", "created")
	test.want("", "group alter mailer --set share.auto.offset.reset=earliest --set errors.deadletterqueue.topic.name=dlq.jobs", "altered")
	test.want("", "group reset mailer --share --topic jobs --to start --execute", "jobs   0          -     0\n")
	return test
}

// take joins a share group, and acknowledges at least n records as outcome says. It returns their places, sorted.
func (test *txnTest) take(group string, n int, outcome func(*kgo.Record) kgo.AckStatus) (_ *kgo.Client, got []string) {
	test.Helper()
	cl := test.connect(kgo.ShareGroup(group), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(50*time.Millisecond))
	for len(got) < n {
		for _, r := range cl.PollFetches(test.ctx).Records() {
			r.Ack(outcome(r))
			got = append(got, fmt.Sprintf("%d@%d", r.Partition, r.Offset))
		}
		if err := cl.FlushAcks(test.ctx); err != nil || test.ctx.Err() != nil {
			test.Fatalf("got the records %v (%v), want %d", got, err, n)
		}
	}
	slices.Sort(got)
	return cl, got
}

// work is take for a member that leaves afterwards.
func (test *txnTest) work(group string, n int, outcome func(*kgo.Record) kgo.AckStatus) string {
	test.Helper()
	cl, got := test.take(group, n, outcome)
	cl.Close()
	return strings.Join(got, " ")
}

func acceptAll(*kgo.Record) kgo.AckStatus { return kgo.AckAccept }

func rejecting(offsets ...int64) func(*kgo.Record) kgo.AckStatus {
	return func(r *kgo.Record) kgo.AckStatus {
		if slices.Contains(offsets, r.Offset) {
			return kgo.AckReject
		}
		return kgo.AckAccept
	}
}

// eventually repeats a command until its output, with single blanks between its words, contains a text.
func (test *txnTest) eventually(line, text string) {
	test.Helper()
	poll.NoError(test, func() error {
		got := runShell(test.T, test.env, "", shellFields(line)...)
		return poll.Want(strings.Contains(strings.Join(strings.Fields(got), " "), text),
			"troupe %s: got\n%s\nwant it to contain %q", line, got, text)
	})
}

// wantHTTP sends a request to the node, and checks that the status and the body of the response contain all the texts. It returns
// the body.
func (test *txnTest) wantHTTP(request, body string, texts ...string) string {
	test.Helper()
	method, path, _ := strings.Cut(request, " ")
	q, err := http.NewRequestWithContext(test.ctx, method, "http://"+test.env["TROUPE_OPERATOR"]+path, strings.NewReader(body))
	if err != nil {
		test.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(q)
	if err != nil {
		test.Fatal(err)
	}
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	for _, text := range texts {
		if got := response.Status + " " + string(all); !strings.Contains(got, text) {
			test.Errorf("%s: got %.3000s (%v), want it to contain %s", request, got, err, text)
		}
	}
	return string(all)
}

func TestShareGroupIsListedDescribedAndExplained(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 6)
	test.want("", "group why mailer", "jobs:0 lags by 6: the group has no workers", "verdict: group mailer has no workers")
	test.want("", "group alter mailer --set share.retry.backoff.ms=1h --set share.retry.backoff.max.ms=1h", "altered mailer")
	test.take("mailer", 6, func(r *kgo.Record) kgo.AckStatus {
		return []kgo.AckStatus{kgo.AckAccept, kgo.AckRelease, kgo.AckRelease, kgo.AckReject, kgo.AckAccept, kgo.AckAccept}[r.Offset]
	})
	test.eventually("group describe mailer", "DEAD DROPPED jobs 0 1 6 2 0 0 2 0 0 1 0 verdict: group mailer has 2 records in backoff")
	test.want("", "group describe mailer", "mailer: share, Stable, 1 member, lag 2,", "1 dead letter so far; `troupe group redrive mailer`")
	test.want("", "group describe mailer --json", `"type": "share"`, `"committed": 1`, `"retrying": 2`)
	test.want("", "group list --detail-timeout 1m", "mailer  Stable  share  1            2\n")
	test.want("", "group list --type classic,consumer --json", "[]")
	test.want("", "group reset mailer --to end", "jobs   0          1     6\n", "! warning: group mailer has members")
	test.want("", "group reset mailer --to end --execute", "has members or workers", "exit 1")
	test.want("", "group delete-offsets mailer --topic jobs", "has members or workers", "exit 1")
	test.wantHTTP("GET /admin/groups/mailer/queue", "", `"dead_letter_topic":"dlq.jobs"`, `"reason":"retrying"`)
	test.wantHTTP("GET /admin/groups/nobody/queue", "", "404", "GROUP_ID_NOT_FOUND")
	test.wantHTTP("GET /console/api/groups/mailer", "", `"type":"share"`, `"assigned":[{"topic":"jobs","partitions":[0]}]`)
	test.wantHTTP("GET /console/api/groups/mailer/why", "", `"queue":{"group":"mailer"`)
	test.wantHTTP("GET /console/api/topics/jobs/groups", "", `"share":true,"members":1,"lag":2`)
	test.wantHTTP("POST /console/api/groups/mailer/offsets", `{"offsets":[{"topic":"jobs","partition":0,"offset":3}]}`, "409",
		"has workers")
	for _, want := range []string{"\ntroupe_share_dead_lettered_total 1\n", "\ntroupe_share_released_total 2\n"} {
		for !strings.Contains(test.wantHTTP("GET /metrics", ""), want) { // counters are collected from time to time
			if time.Sleep(50 * time.Millisecond); test.ctx.Err() != nil {
				t.Fatalf("got no such metric, want %q", want)
			}
		}
	}
}

func TestShareGroupIsResetConfiguredAndDeleted(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 5)
	test.want("", "group configs mailer", "share.auto.offset.reset            earliest  group\n")
	test.want("", "group alter mailer --set share.ordering=sometimes", "share.ordering", "exit 1")
	test.want("", "group alter mailer --unset errors.deadletterqueue.topic.name", "altered mailer")
	test.want("", "group reset mailer --by 3 --execute", "jobs   0          0     3\n")
	if got, want := test.work("mailer", 2, rejecting(4)), "0@3 0@4"; got != want {
		t.Errorf("after a reset: got %s, want %s", got, want)
	}
	test.eventually("group describe mailer", "share, Empty, 0 members, lag 0")
	test.want("", "group why mailer", "has no lag", "1 record dropped so far")
	test.want("", "group redrive mailer", "has no dead-letter topic", "exit 1")
	test.wantHTTP("GET /console/api/groups/mailer/offsets?to=start", "", `"from":5,"to":0`)
	test.wantHTTP("POST /console/api/groups/mailer/offsets", `{"offsets":[{"topic":"jobs","partition":0,"offset":1}]}`, "204")
	test.eventually("group describe mailer", "jobs 0 1 5 4 4")
	test.want("", "group delete-offsets mailer --topic jobs,orders", "deleted the offsets of mailer in jobs",
		"! group mailer had no offsets in orders\n")
	test.want("", "group describe mailer", "has not read any partition yet")
	test.want("", "group delete mailer", "deleted mailer")
	test.want("", "group describe mailer", "group mailer does not exist")

	test.want("", "group reset billing --topic jobs --to 2 --execute", "jobs   0          -     2\n")
	test.want("", "group reset billing --share --to 1", "is a consumer group", "exit 1")
	test.wantHTTP("GET /admin/groups/billing/queue", "", "404", "not a share group")
	test.want("", "group delete-offsets billing --topic jobs --json", `"jobs"`)
	test.want("", "group reset billing --to 1", "has no committed offsets")
}

func TestGoClientDescribesShareGroupsOverBothProtocols(t *testing.T) {
	t.Parallel()
	kafka, _, nats := nodetest.Serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka}
	runShell(t, env, "", "topic", "create", "jobs")
	runShell(t, env, "", shellFields("group reset mailer --share --topic jobs --to start --execute")...)
	for _, url := range []string{"kafka://" + kafka, "nats://" + nats} {
		c, err := client.Connect(ctx, url)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.Admin().Group(ctx, "mailer"); err != nil || got.State != "Empty" {
			t.Errorf("%s: got %+v, %v, want an empty group", url, got, err)
		}
		c.Close()
	}
}

func TestShareGroupIsCarriedByBackupAndImport(t *testing.T) {
	t.Parallel()
	source, dir := newQueueTest(t, 5), t.TempDir()
	source.want("", "group reset mailer --to 2 --execute", "jobs   0          0     2\n")
	source.want("", "topic backup jobs --to "+dir)

	restored := newTxnTest(t)
	restored.want("", "topic create dlq.jobs -p 1 --set errors.deadletterqueue.group.enable=true", "created")
	restored.want("", "group alter mailer --set share.auto.offset.reset=latest", "altered")
	restored.want("", "topic restore "+dir+" --groups", "records that it had finished after them come again")
	restored.eventually("group configs mailer", "errors.deadletterqueue.topic.name dlq.jobs group share.auto.offset.reset latest group")
	if got, want := restored.work("mailer", 3, acceptAll), "0@2 0@3 0@4"; got != want {
		t.Errorf("after a restore: got %s, want %s", got, want)
	}

	target := newTxnTest(t)
	ctx, stop := context.WithCancel(target.ctx)
	ended := make(chan int)
	args := shellFields("import --topic *jobs --skip acls,quotas -b " + target.env["TROUPE_BOOTSTRAP"] + " --from " +
		source.env["TROUPE_BOOTSTRAP"])
	var report struct {
		Offsets []struct{ Source, Here int64 }
	}
	out := runShell(t, nil, "", append(args, "--dry-run", "--json")...)
	if json.Unmarshal([]byte(out), &report); len(report.Offsets) != 1 || report.Offsets[0].Source != 2 || report.Offsets[0].Here != -1 {
		t.Errorf("got the report %s, want the start offset 2, which is missing here", out)
	}
	go func() {
		ended <- run(ctx, cli.Shell{Out: io.Discard, Err: io.Discard, Lookup: func(string) (string, bool) { return "", false }}, args)
	}()
	defer func() { stop(); <-ended }()
	target.eventually("group describe mailer", "DROPPED jobs 0 2 5 3")
	target.eventually("group configs mailer", "dlq.jobs group share.auto.offset.reset earliest group")
}
