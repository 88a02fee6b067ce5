//go:build e2e

package console

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/redrive"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// The tests pause the node themselves. It then accepts connections, and never responds.
func TestOldDataNeverLooksHealthy(t *testing.T) {
	path := long.NeedBrowser(t)
	c := startCluster(t, cluster.Nodes(1))
	defer c.Node(1).Resume()
	openTransaction(t, c)
	startSource(t, c)
	run(t, "testdata/stale.paused.mjs", "CHROMIUM="+path, "CONSOLE=http://"+c.Node(1).HTTP, fmt.Sprint("NODE_PID=", c.Node(1).PID()))
}

func TestEndedSessionLeadsToTheLogin(t *testing.T) {
	path := long.NeedBrowser(t)
	c := startCluster(t, cluster.Nodes(1), cluster.Users(map[string]string{"ann": "secret"}), cluster.SuperUsers("ann"))
	run(t, "testdata/session.secured.mjs", "CHROMIUM="+path, "CONSOLE=https://"+c.Node(1).HTTP)
}

// forProgrammers matches the texts of the Kafka client and of Go, and the names of Kafka's error codes.
var forProgrammers = regexp.MustCompile(`shard|context deadline|EOF|broker struct|unable to dial|[A-Z]+_[A-Z]+`)

func TestSurvivorOfThreeNodesIsAliveAndExplainsItsFailures(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := startWithOrders(t)
	c.Node(2).Kill()
	c.Node(3).Kill()
	await(t, c, "cluster", "only node 1 alive, and no controller", func(got console.Cluster) bool {
		for _, f := range got.Faults {
			if strings.Contains(f.Remedy, "--kafka-advertise") {
				t.Fatalf("got the fault %q, want none that blames an advertised address", f)
			}
		}
		blamed := slices.ContainsFunc(got.Faults, func(f clusterhealth.Fault) bool { return f.Cause == clusterhealth.NoResponse })
		return got.Unled && !blamed && got.Nodes[0].State == overview.Alive && got.Nodes[1].State != overview.Alive &&
			got.Nodes[2].State != overview.Alive
	})
	var requests sync.WaitGroup
	for _, path := range []string{"groups/billing", "groups/billing/offsets?to=end", "transactions", "schemas", "settings?node=2"} {
		requests.Go(func() {
			a, err := (&http.Client{Timeout: time.Minute}).Get("http://" + c.Node(1).HTTP + "/console/api/" + path)
			if err != nil {
				t.Error(err)
				return
			}
			defer a.Body.Close()
			body, err := io.ReadAll(a.Body)
			text, _, _ := strings.Cut(string(body), `"code":`)
			if err != nil || a.StatusCode < 500 || forProgrammers.MatchString(text) {
				t.Errorf("GET %s: got status %d, %s and error %v, want a failure in plain words", path, a.StatusCode, body, err)
			}
		})
	}
	requests.Wait()
}

func TestWaitingDeadLettersLeaveOutOtherRecordsOfTheirTopic(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := startCluster(t, cluster.Nodes(1))
	rejectJobs(t, c)
	if err := connectToNode1(t, c).ProduceSync(t.Context(), &kgo.Record{Topic: "dlq.jobs"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	await(t, c, "attention", "exactly 3 dead letters", func(got console.Attention) bool {
		return len(got.DeadLetters) == 1 && *got.DeadLetters[0] == redrive.Backlog{Group: "<mailer>", Waiting: 3, Exact: true}
	})
}
