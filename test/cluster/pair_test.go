package cluster

import (
	"slices"
	"testing"
)

func TestPairRehearsesTheLossOfACluster(t *testing.T) {
	t.Parallel()
	p := startSmallPair(t, Set("topic.deletion.protection", "true")) // a failback deletes the topic, and creates it again
	produce := func(value string) {
		t.Helper()
		if err := produceOne(t, p.Active(), "orders", value); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(c *Cluster, topic string, want ...string) {
		t.Helper()
		if got := consume(t, c, topic, len(want)); !slices.Equal(got, want) {
			t.Fatalf("%s in the %scluster: got %q, want %q", topic, c.o.name, got, want)
		}
	}
	admin(t, p.East).create(t, "orders", 1, nil)
	p.Link()
	produce("copied")
	p.AwaitCopied("orders")
	p.West.Node(1).checkManualMetrics(t, true)
	p.Cut()
	produce("cut off")
	p.East.KillAll()
	p.Failover()
	produce("after the failover")
	p.East.StartAll()
	p.Heal()
	expect(p.East, p.Failback()["orders"], "copied", "cut off")
	p.Switchover()
	if p.Active() != p.East {
		t.Fatal("the active cluster: got West, want East")
	}
	produce("after the switchover")
	p.AwaitCopied("orders")
	for _, c := range []*Cluster{p.East, p.West} {
		expect(c, "orders", "copied", "after the failover", "after the switchover")
		if _, err := admin(t, c).DeleteTopic(t.Context(), "orders"); err == nil {
			t.Errorf("deleting the protected topic in the %scluster: got success, want an error", c.o.name)
		}
	}
}
