package cluster

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
)

// Nodes are drained one after the other while their partitions are written to. Slow disks keep records in flight at any
// time, and would make elections slow. If a node refused a record without naming the new leader, this client would look
// for it only after up to five seconds.
func TestLeadersMoveWithoutAPause(t *testing.T) {
	long.Test(t)
	c := Start(t)
	adm := admin(t, c)
	const topic = "orders"
	if _, err := adm.CreateTopic(t.Context(), 12, 3, nil, topic); err != nil {
		t.Fatal(err)
	}
	adm.leaderOf(t, topic, 0)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ProducerLinger(0))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	m := &meter{client: cl, topic: topic}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { m.run(ctx); close(done) }()
	machine := watchStalls(ctx, t)
	for i, n := range c.All() {
		n.SlowDisk(time.Duration(i+1) * 10 * time.Millisecond)
	}
	const rounds, pause = 6, time.Second
	judged, paused := 0, 0
	for i := range rounds {
		n := c.Node(msg.NodeID(i%3 + 1))
		id := fmt.Sprint(n.ID)
		for _, what := range []string{"drain", "undrain"} {
			n.setService(t, what)
			time.Sleep(1500 * time.Millisecond) // what is measured, not what is waited for
			worst, stalled := m.report(t, what+" of node "+id), machine.longest()
			if stalled > pause/5 {
				t.Logf("the machine was stalled for %v, so this is not judged", stalled)
				continue
			}
			if judged++; worst > pause {
				paused++
			}
		}
	}
	stop()
	<-done
	if judged == 0 {
		t.Skip("the machine was stalled at every move")
	}
	if paused > judged/6 {
		t.Errorf("records had to wait for more than %s at %d of %d moves of leaders", pause, paused, judged)
	}
}

// setService drains or undrains the node.
func (n *Node) setService(t *testing.T, what string) {
	t.Helper()
	resp, err := http.Post(fmt.Sprintf("http://%s/admin/nodes/%d/%s", n.HTTP, n.ID, what), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		t.Fatalf("%s of node %d: %s", what, n.ID, resp.Status)
	}
}
