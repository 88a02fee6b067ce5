package node

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/certs"
	"github.com/troupe/troupe/cmd/node/objectstore"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/poll"
)

func TestFollowerLagIsSummed(t *testing.T) {
	now := time.Unix(1e9, 0)
	leader := msg.Member{LogEnd: 100, LastCaughtUp: now}
	for _, c := range []struct {
		name  string
		other msg.Member
		want  partitionSums
	}{
		{"caught up", msg.Member{LogEnd: 100, LastCaughtUp: now}, partitionSums{}},
		{"a little behind", msg.Member{LogEnd: 90, LastCaughtUp: now.Add(-time.Second)}, partitionSums{lag: time.Second, lagRecords: 10}},
		{"far behind", msg.Member{LogEnd: 0, LastCaughtUp: now.Add(-time.Minute)},
			partitionSums{lagging: 1, lag: time.Minute, lagRecords: 100}},
		{"not heard yet", msg.Member{LogEnd: -1}, partitionSums{lagging: 1}},
		{"away since the election", msg.Member{LogEnd: -1, Behind: &msg.Behind{Since: now.Add(-time.Minute), LogEnd: 70}},
			partitionSums{lagging: 1, lag: time.Minute, lagRecords: 30}},
	} {
		var s partitionSums
		s.addFollowers([]msg.Member{leader, c.other}, 100, now)
		if s != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, s, c.want)
		}
	}
}

// Metrics can be read while the node is still starting.
func TestMetricsCanBeReadBeforeStart(t *testing.T) {
	n := &Node{registry: prometheus.NewRegistry(), started: newStartGauge(), objects: objectstore.New(objectstore.Options{}),
		certificates: certs.NewSet(certs.Options{})}
	n.image.Store(metadata.Empty())
	n.registerMetrics()
	got, err := n.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range got {
		if family.GetName() == "troupe_partitions_hosted" || family.GetName() == "troupe_bus_routes" {
			t.Errorf("%s is shown", family.GetName())
		}
	}
}

func TestNodeWithoutMetadataLeavesOutWhatComesFromIt(t *testing.T) {
	t.Parallel()
	var alone Options // its majority stays down
	for _, n := range startTogether(t, func(o *Options, peers []string, _ int) { o.Seeds, alone = peers, *o }) {
		stop(t, n)
	}
	n, err := newNode(alone.withDefaults())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	started := make(chan error)
	go func() { started <- n.start(ctx) }()
	defer func() {
		cancel()
		<-started
		stop(t, n)
	}()
	poll.Until(t, "the node's actors", func() bool { return n.stage() >= actorsStarted })
	got := scrapeTest{TB: t, node: n}.scrape("")
	if !strings.Contains(got, "\ntroupe_controller_leads 0\n") {
		t.Errorf("got %s, want troupe_controller_leads 0", got)
	}
	fromMetadata := regexp.MustCompile(`(?m)^troupe_(cluster_|controller_(image|lease)|partitions_(offline |moving|under_)|group_|queue_|` +
		`topic_(in|out|size)_|restore_point_(age|interval)|tiered_gc_suspended).*`)
	if series := fromMetadata.FindAllString(got, -1); series != nil {
		t.Errorf("got %q, want none of them", series)
	}
}
