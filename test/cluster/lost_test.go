package cluster

import (
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// commandLine runs troupe against the first node of a cluster.
type commandLine struct {
	*testing.T
	cluster *Cluster
}

func (c commandLine) run(input, line string) string {
	cmd := exec.CommandContext(c.Context(), program.Troupe(c.T), append(strings.Fields(line), "--timeout=1m")...)
	cmd.Env = append(cmd.Environ(), "TROUPE_BOOTSTRAP="+c.cluster.Node(1).Kafka, "TROUPE_OPERATOR="+c.cluster.Node(1).HTTP)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	c.Logf("troupe %s: %v\n%s", line, err, out)
	return string(out)
}

func (c commandLine) want(input, line string, texts ...string) {
	c.Helper()
	got := c.run(input, line)
	for _, want := range texts {
		if !strings.Contains(got, want) {
			c.Fatalf("troupe %s: got %q, want %q in it", line, got, want)
		}
	}
}

// registerAndList registers a schema through the first node, and returns all subjects.
func registerAndList(t *testing.T, c *Cluster, subject string) (subjects string) {
	url := "http://" + c.Node(1).HTTP + "/subjects"
	succeeds := func(resp *http.Response, err error) bool {
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		subjects = strings.TrimSpace(string(body))
		return resp.StatusCode == http.StatusOK
	}
	poll.Until(t, "a schema is registered", func() bool {
		return succeeds(http.Post(url+"/"+subject+"/versions", "application/json", strings.NewReader(`{"schema":"\"int\""}`))) &&
			succeeds(http.Get(url))
	})
	return subjects
}

// Node 3 has the only replicas of two topics, of the schemas and of an open transaction's state, and returns with an empty disk.
func TestLostPartitionsAreReportedAndStartEmpty(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3), Room(0), Set("offsets.topic.num.partitions", "1"), Set("transaction.state.log.num.partitions", "1"))
	adm, troupe := admin(t, c), commandLine{t, c}
	for _, topic := range []string{"solo", "moved", "kept"} {
		adm.create(t, topic, 3, nil)
	}
	registerAndList(t, c, "old")
	producer, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.TransactionalID("open"), kgo.TransactionTimeout(15*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "kept"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, topic := range []string{"solo", "moved", "_schemas", "__transaction_state"} {
		troupe.want("", "topic alter "+topic+" --replication-factor 1", "altered")
		troupe.run("", "cluster move "+topic+":0 --to 3 --accept-loss")
	}
	troupe.run("old\nold\n", "produce solo")
	troupe.want("", "group reset readers --topic solo --to end --execute", "solo")
	epoch := adm.describe("solo", 0).Epoch

	if err := c.Node(3).Stop(); err != nil {
		t.Fatal(err)
	}
	const restart = "partition recover --lost --unsafe"
	troupe.want("", restart+" --yes", "no partition is lost")
	c.Node(3).Wipe()
	c.Node(3).Start()
	poll.Until(t, "the log names the remedy", func() bool { return strings.Contains(c.Node(1).Log(), restart) })
	troupe.run("", "cluster move moved:0 --to 2 --detach") // in vain
	troupe.want("", "topic describe solo", "LEADER_NOT_AVAILABLE")
	poll.Until(t, "node 2 knows the move", func() bool {
		return strings.Contains(troupe.run("1\n", "partition recover moved:0 --unsafe --node 3"), "moved:0 starts empty")
	})
	troupe.want("no\n", restart, "nothing was changed")
	troupe.want("1\n", restart, "solo:0 starts empty", "1 partition can be used again", restart+" --include _schemas")
	troupe.run("first\nsecond\nthird\n", "produce solo")
	troupe.want("__transaction_state\n_schemas\n", restart+" --include _schemas --include __transaction_state",
		"2 partitions can be used again", "aborted 1 orphaned transaction")
	troupe.want("", restart+" --include __transaction_state", "no partition is lost", "aborted 0 orphaned")
	if got := adm.describe("solo", 0).Epoch; got <= epoch {
		t.Errorf("got the epoch %d, want more than %d", got, epoch)
	}
	if got := registerAndList(t, c, "new"); got != `["new"]` {
		t.Errorf("got the subjects %s, want only the new one", got)
	}
	troupe.want("", "cluster config", "schema.registry.min.id")
	troupe.want("", "topic alter solo --replication-factor 3", "altered")
	c.Node(3).Kill()
	troupe.want("", "consume solo --group readers --until-end", "first\nsecond\nthird\n")
}
