package node

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/poll"
)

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
