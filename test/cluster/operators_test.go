package cluster

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
	"github.com/troupe/troupe/test/poll"
)

// get sends a GET request to a node's HTTP listener. status is 0 if there is no answer.
func (n *Node) get(path string) (status int, body string) {
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTP+path, nil)
	if err != nil {
		return 0, err.Error()
	}
	resp, err := http.DefaultClient.Do(q)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

// metrics returns the samples of a node, by name with labels as in the text format.
func (n *Node) metrics(t testing.TB) map[string]float64 {
	t.Helper()
	all := map[string]float64{}
	_, text := n.get("/metrics")
	for lines := bufio.NewScanner(strings.NewReader(text)); lines.Scan(); {
		name, value, ok := strings.Cut(lines.Text(), " ")
		if v, err := strconv.ParseFloat(value, 64); ok && err == nil {
			all[name] = v
		}
	}
	return all
}

// total returns the sum of a metric over the running nodes.
func (c *Cluster) total(t testing.TB, name string) (sum float64) {
	t.Helper()
	for _, n := range c.nodes {
		if n.Up() {
			value, shown := n.metrics(t)[name]
			if !shown {
				t.Fatalf("node %d does not show %s", n.ID, name)
			}
			sum += value
		}
	}
	return sum
}

// awaitTotals waits until the sums of metrics over the running nodes have these values, all at the same time.
func (c *Cluster) awaitTotals(t testing.TB, want map[string]float64) {
	t.Helper()
	poll.NoError(t, func() error {
		var wrong []string
		for name, value := range want {
			if got := c.total(t, name); got != value {
				wrong = append(wrong, fmt.Sprintf("%s is %v, want %v", name, got, value))
			}
		}
		return poll.Want(len(wrong) == 0, "%s", strings.Join(wrong, "; "))
	})
}

// awaitLinks waits until the node shows a working link to each other node and none to itself, and returns those metrics.
func (n *Node) awaitLinks(t testing.TB, c *Cluster) (m map[string]float64) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("node %d shows its links, with round trips of up to a second", n.ID), func() bool {
		m = n.metrics(t)
		return !slices.ContainsFunc(c.All(), func(peer *Node) bool {
			label := fmt.Sprintf("{peer=%q}", fmt.Sprint(peer.ID))
			up, shown := m["troupe_link_up"+label]
			if peer == n {
				return shown
			}
			trip := m["troupe_link_round_trip_seconds"+label]
			return up != 1 || trip <= 0 || trip > 1
		})
	})
	return m
}

// awaitReadiness waits for the readiness probe, which fails during a long election.
func (n *Node) awaitReadiness(t testing.TB) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("node %d is ready", n.ID), func() bool {
		status, _ := n.get("/readyz")
		return status == http.StatusOK
	})
}

// expiryMetric is a metric that only nodes with certificates have.
const expiryMetric = "troupe_tls_certificate_expiry_timestamp_seconds"

// manualMetrics returns the metrics that the manual names for all nodes, except that of cmd/memory, which test nodes don't use. The
// generated reference is left out, as it also has those that only some nodes have.
func manualMetrics(t testing.TB) []string {
	t.Helper()
	var names []string
	for _, page := range manual.Pages(t) {
		if !strings.HasPrefix(page.Path, "docs/reference/") {
			names = append(names, regexp.MustCompile(`\btroupe_[a-z_]+`).FindAllString(page.Text, -1)...)
		}
	}
	if len(names) < 10 {
		t.Fatalf("the manual names only %d metrics", len(names))
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "troupe_memory_short" || name == expiryMetric })
}

// Metrics and readiness are checked with three running nodes, then two, then one.
func TestMetricsAndReadinessShowLostNodes(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Set("min.insync.replicas", "2"))
	adm := admin(t, c)
	if _, err := adm.CreateTopic(t.Context(), 6, 3, nil, traffic.Topic); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "three replicas everywhere", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	c.awaitTotals(t, map[string]float64{
		"troupe_controller_leads": 1, "troupe_cluster_nodes": 9, "troupe_cluster_nodes_fenced": 0, "troupe_partitions_hosted": 21,
		"troupe_partitions_led": 7, "troupe_partitions_under_replicated": 0, "troupe_partitions_under_min_isr": 0,
		"troupe_partitions_offline": 0, "troupe_partitions_moving": 0, "troupe_replicas_lagging": 0, "troupe_replicas_lag_records": 0,
		"troupe_bus_nodes_heard": 6, "troupe_fabric_timeouts_total": 0, "troupe_controller_image_lag_records": 0,
	})
	for _, n := range c.All() {
		n.awaitLinks(t, c)
		n.awaitReadiness(t)
	}
	leads := func() bool { return c.Node(3).metrics(t)["troupe_partitions_led"] > 0 }
	c.Node(2).setService(t, 3, "drain")
	c.awaitTotals(t, map[string]float64{"troupe_cluster_nodes_draining": 3, "troupe_partitions_led": 7})
	poll.Until(t, "node 3 leads nothing while it drains", func() bool { return !leads() })
	c.Node(3).awaitReadiness(t) // a node that drains serves as before
	c.Node(2).setService(t, 3, "undrain")
	c.awaitTotals(t, map[string]float64{"troupe_cluster_nodes_draining": 0, "troupe_partitions_led": 7})
	c.Node(2).awaitUndrained(t, 3, leads)
	c.Node(3).awaitReadiness(t)
	c.Node(1).checkManualMetrics(t, false)
	const elections, lost = "troupe_partitions_elections_total", `troupe_link_lost_total{peer="3"}`
	first, second := c.Node(1).awaitLinks(t, c), c.Node(2).awaitLinks(t, c) // a stall may have broken a link before
	c.Node(3).Kill()
	c.awaitTotals(t, map[string]float64{
		"troupe_controller_leads": 1, "troupe_cluster_nodes_fenced": 2, "troupe_partitions_led": 7, "troupe_partitions_offline": 0,
		`troupe_link_up{peer="3"}`: 0, lost: first[lost] + second[lost] + 2,
	})
	poll.Until(t, "node 1 has seen more elections", func() bool { return c.Node(1).metrics(t)[elections] > first[elections] })
	c.Node(2).Kill()
	last := c.Node(1)
	poll.Until(t, "the last node is not ready, and says why", func() bool {
		status, body := last.get("/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "have no leader yet")
	})
	c.awaitTotals(t, map[string]float64{"troupe_controller_leads": 0, "troupe_partitions_led": 0,
		"troupe_partitions_offline": 6})
	if status, _ := last.get("/healthz"); status != http.StatusOK {
		t.Error("the last node is to be restarted, which would help nobody")
	}
	// A node that starts without the others is not ready either.
	last.Kill()
	if err := last.launch(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a node that starts alone says what it waits for", func() bool {
		status, body := last.get("/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "0 of 2 other nodes are linked")
	})
}

// checkManualMetrics checks that a node shows the metrics that the manual names: either those of cluster links, or all others.
// test/delays checks those of staging topics.
func (n *Node) checkManualMetrics(t *testing.T, ofLinks bool) {
	t.Helper()
	const links = "troupe_cluster_link_"
	_, text := n.get("/metrics")
	for _, name := range manualMetrics(t) {
		shown := strings.Contains(text, "\n"+name+" ") || strings.Contains(text, "\n"+name+"{")
		if !shown && name != links && !strings.HasPrefix(name, "troupe_delay_") && strings.HasPrefix(name, links) == ofLinks {
			t.Errorf("the manual names %s, which node %d does not show", name, n.ID)
		}
	}
}
