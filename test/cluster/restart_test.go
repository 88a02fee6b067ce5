package cluster

import (
	"net/http"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// A node returns without its link to another one. Stopping the third would then take every partition offline.
func TestRollingRestartWaitsForARelayedLink(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const check, caughtUp = "/readyz?scope=cluster", "/readyz?scope=node&replicas=in-sync"
	const startup = caughtUp + "&max-link-wait=1h"
	c := Start(t, Room(0))
	if _, err := admin(t, c).CreateTopic(t.Context(), 6, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	n := c.Node(3)
	poll.Until(t, "the check passes", func() bool { return n.passes(check) })
	must(t, n.Stop())
	c.Cut(2, 3)
	n.Start()
	poll.Until(t, "node 3 has caught up", func() bool {
		for _, asked := range c.All() {
			if asked.passes(check) {
				t.Fatalf("the check at node %d: got 200, want 503 while a link is missing", asked.ID)
			}
		}
		return n.passes(caughtUp)
	})
	poll.Until(t, "the startup probe names the link", func() bool {
		status, body := n.get(startup)
		if status == http.StatusOK {
			t.Fatal("the startup probe: got 200, want 503 while a link is missing")
		}
		return strings.Contains(body, "node 3 has no link to node 2")
	})
	poll.Until(t, "a short wait ends without the link", func() bool { return n.passes(caughtUp + "&max-link-wait=1s") })
	poll.Until(t, "the node that relays passes", func() bool { return c.Node(1).passes(startup) })

	c.Heal()
	poll.Until(t, "both probes pass with the link", func() bool { return n.passes(startup) && n.passes(check) })
	c.Node(2).Kill()
	poll.Until(t, "node 2 is missed", func() bool { return !n.passes(check) })
	poll.Until(t, "a node that is down delays no start", func() bool { return n.passes(startup) })
}

func TestCheckAndDrainWarnOfTopicsThatAStopInterrupts(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Direct(), Room(0))
	m := &monitored{Cluster: c, admin: admin(t, c)}
	m.create("orders", 3, nil)
	m.create("pairs", 2, nil)
	m.create("strict", 3, map[string]*string{"min.insync.replicas": new("3")})
	m.awaitNoFault()
	check := "cluster check --wait 1m " + c.Node(1).HTTP + " " + c.Node(2).HTTP
	for _, line := range []string{check, "cluster drain 3", "cluster drain 3 --detach"} {
		said, err := m.shell("troupe " + line)
		if err != nil || strings.Count(said, "offline, in pairs (") != 1 || strings.Count(said, "replicas, in strict (") != 1 ||
			strings.Contains(said, "orders") {
			t.Errorf("%s: got %q and %v, want success, and one warning each for pairs and strict", line, said, err)
		}
		if out, err := m.command(line); err != nil || strings.Contains(string(out), "pairs") {
			t.Errorf("%s: got the standard output %q and %v, want no warning there", line, out, err)
		}
	}
	var drained adminapi.Node
	if err := m.decode("cluster drain 3", &drained); err != nil || !strings.Contains(strings.Join(drained.Warnings, ""), "pairs") {
		t.Errorf("--json: got %+v and %v, want a warning for pairs", drained, err)
	}
	poll.Until(t, "the plain probe says only that it is ready", func() bool {
		_, body := c.Node(1).get("/readyz?scope=cluster")
		return body == "ready\n"
	})
}
