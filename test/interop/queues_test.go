//go:build e2e

package interop

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/process"
)

const queuedJobs = 1200

// fillQueue publishes jobs in large compressed batches, and lets the share group g begin with the first.
func fillQueue(t *testing.T, node *process.Node) {
	cl, err := franz.NewClient(kgo.SeedBrokers(node.Bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var jobs []*kgo.Record
	for n := range queuedJobs {
		jobs = append(jobs, &kgo.Record{Topic: "jobs", Value: fmt.Appendf(nil, "job-%d", n)})
	}
	if _, err = franz.CreateTopic(t.Context(), cl, 1, 1, nil, "jobs"); err == nil {
		err = cl.ProduceSync(t.Context(), jobs...).FirstErr()
	}
	if err == nil {
		err = overview.SetShareStarts(t.Context(), kadm.NewClient(cl), "g", kadm.Offsets{"jobs": {0: {Topic: "jobs"}}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestJavaConsumesAndAdministersAShareGroup(t *testing.T) {
	node, jars := startJava(t)
	fillQueue(t, node)
	tool := func(class string, args ...string) string {
		return java(t, jars, "", "org.apache.kafka.tools.consumer."+class, append(args, "--bootstrap-server", node.Bootstrap, "--group",
			"g")...)
	}
	got := map[string]bool{}
	for job := range strings.FieldsSeq(tool("ConsoleShareConsumer", "--topic", "jobs", "--max-messages", fmt.Sprint(queuedJobs))) {
		got[job] = true
	}
	if !got["job-0"] || !got[fmt.Sprint("job-", queuedJobs-1)] || len(got) < queuedJobs {
		t.Errorf("got %d different jobs, want all %d", len(got), queuedJobs)
	}
	tool("group.ShareGroupCommand", "--reset-offsets", "--topic", "jobs", "--to-earliest", "--execute")
	want := regexp.MustCompile(fmt.Sprintf(`g +jobs +0 +0 +%d`, queuedJobs))
	if out := tool("group.ShareGroupCommand", "--describe"); !want.MatchString(out) {
		t.Errorf("got\n%s\nwant %s", out, want)
	}
}

func TestLibrdkafkaReleasesAndAcceptsInAShareGroup(t *testing.T) {
	long.NeedPython(t, "confluent_kafka")
	node := process.Start(t)
	fillQueue(t, node)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "python3", "testdata/queue_worker.py", node.Bootstrap, "g", "jobs", fmt.Sprint(queuedJobs)).
		CombinedOutput()
	if err != nil || !strings.HasSuffix(string(out), fmt.Sprintln(queuedJobs)) {
		t.Errorf("got %v and\n%s\nwant %d accepted records", err, out, queuedJobs)
	}
}
