//go:build e2e

package stored

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

const (
	reminders = "reminders"
	staging   = "reminders.delayed"
)

// writeDelays leaves a record that is never due, a delivered one that the staging topic keeps behind it, and one that becomes due soon
// after the directories are written.
func writeDelays(t *testing.T, n *process.Node) {
	createTopic(t, n, reminders, "troupe.delay.source="+staging)
	run(t, *writer, n, "topic", "create", staging, "--partitions", "1")
	// This precedes the config, since a staging topic accepts at most ten years.
	stage(t, n, "distant", "troupe-deliver-at", "2200-01-01T00:00:00Z")
	run(t, *writer, n, "topic", "alter", staging, "--set", "troupe.delay.target="+reminders)
	stage(t, n, "delivered", "troupe-delay-ms", "1")
	checkUpTo(t, n, reminders, "0 delivered=")
	stage(t, n, "overdue", "troupe-delay-ms", "20000")
}

func continueDelays(t *testing.T, n *process.Node) {
	awaitPending(t, n, "distant")
	stage(t, n, "new", "troupe-delay-ms", "1")
	awaitPending(t, n, "distant")
	// Offsets are not compared, since a delivery that is aborted and repeated takes more of them.
	var got []string
	for _, r := range readUpTo(t, n, reminders, put(t, client(t, n), reminders, endKey, ""), kgo.ReadCommitted()) {
		got = append(got, strings.Fields(r)[1])
	}
	if want := []string{"delivered=", "overdue=", "new="}; !slices.Equal(got, want) {
		t.Errorf("delivered records: got %q, want %q", got, want)
	}
}

func stage(t *testing.T, n *process.Node, key, header, value string) {
	t.Helper()
	r := &kgo.Record{Topic: staging, Key: []byte(key), Headers: []kgo.RecordHeader{{Key: header, Value: []byte(value)}}}
	must(t, client(t, n).ProduceSync(patience(t), r).FirstErr())
}

// awaitPending waits until the pending records have these keys, by due time.
func awaitPending(t *testing.T, n *process.Node, want ...string) {
	t.Helper()
	poll.NoError(t, func() error {
		var pending struct{ Records []struct{ Key string } }
		must(t, json.Unmarshal([]byte(call(t, n, http.MethodGet, "/topics/"+reminders+"/delayed", "")), &pending))
		var got []string
		for _, r := range pending.Records {
			got = append(got, r.Key)
		}
		return poll.Want(slices.Equal(got, want), "pending records: got %q, want %q", got, want)
	})
}
