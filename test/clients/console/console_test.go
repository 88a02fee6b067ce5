//go:build e2e

package console

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// prepared has what the tests of a page need of the cluster, and can't do themselves.
var prepared = map[string]func(*testing.T, *cluster.Cluster){"transactions": openTransaction, "links": startSource,
	"queues": rejectJobs, "health": rejectJobs}

// startCluster starts one with small internal topics, whose 150 replicas each would cost more than most tests.
func startCluster(t *testing.T, opts ...cluster.Option) *cluster.Cluster {
	t.Helper()
	return cluster.Start(t, append(opts, cluster.Direct(), cluster.Set("offsets.topic.num.partitions", "3"),
		cluster.Set("transaction.state.log.num.partitions", "3"), cluster.Set("group.initial.rebalance.delay.ms", "0"))...)
}

// startSource starts a cluster that a link can copy from.
func startSource(t *testing.T, _ *cluster.Cluster) {
	source := startCluster(t, cluster.Nodes(1)).Node(1)
	t.Setenv("SOURCE_KAFKA", source.Kafka)
	t.Setenv("SOURCE_HTTP", "http://"+source.HTTP)
}

func TestPagesInBrowser(t *testing.T) {
	path := long.NeedBrowser(t)
	files, err := filepath.Glob("testdata/*.test.mjs")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %d files with tests, error %v, want some", len(files), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".test.mjs")
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, cluster.Nodes(3))
			if prepare := prepared[name]; prepare != nil {
				prepare(t, c)
			}
			run(t, file, "CHROMIUM="+path, "CONSOLE=http://"+c.Node(1).HTTP, "KAFKA="+c.Node(1).Kafka)
		})
	}
}

func TestPeopleLogInAndOut(t *testing.T) {
	path := long.NeedBrowser(t)
	c := startCluster(t, cluster.Nodes(3), cluster.Users(map[string]string{"ann": "secret"}), cluster.SuperUsers("ann"))
	run(t, "testdata/login.secured.mjs", "CHROMIUM="+path, "CONSOLE=https://"+c.Node(1).HTTP, "OTHER=https://"+c.Node(2).HTTP)
}

// run runs the tests of a file.
func run(t *testing.T, file string, env ...string) {
	t.Helper()
	c := exec.Command("node", "--test", "--test-concurrency=1", file)
	c.Env = append(os.Environ(), env...)
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
