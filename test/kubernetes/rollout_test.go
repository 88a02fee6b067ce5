//go:build e2e

package kubernetes

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// TestRolloutUnderLoadLosesNothing founds a cluster with all pods at once, and then restarts them as a rolling update does: from the
// last to the first, each after the probes of the one before.
func TestRolloutUnderLoadLosesNothing(t *testing.T) {
	long.Test(t)
	p := newPods(t, render(t, "config: {offsets.topic.num.partitions: 4}"), nil)
	var bootstrap []string
	for _, n := range p.nodes {
		p.start(n)
		bootstrap = append(bootstrap, n.at["kafka"])
	}
	for _, n := range p.nodes {
		p.awaitReady(n)
	}
	work := traffic.New(bootstrap...)
	if err := work.Create(t.Context(), 12, 3); err != nil {
		t.Fatal(err)
	}
	working, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for _, run := range []func() error{func() error { return work.Run(working, 0) }, func() error { return work.Follow(working) }} {
		running.Go(func() {
			if err := run(); err != nil {
				t.Error(err)
			}
		})
	}
	progress(t, work, "before the update")
	for _, n := range slices.Backward(p.nodes) {
		p.stop(n)
		p.start(n)
		p.awaitReady(n)
		progress(t, work, "after the update of "+n.name)
	}
	stop()
	running.Wait()
	for _, err := range work.Refused() {
		t.Errorf("a producer got the error: %v", err)
	}
	broken, err := work.Verify(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range broken {
		t.Error(b)
	}
}

// progress waits until more records are acknowledged.
func progress(t *testing.T, work *traffic.Traffic, when string) {
	t.Helper()
	before := work.Count()
	poll.NoError(t, func() error {
		return poll.Want(work.Count() >= before+500, "%s, only %d records were acknowledged", when, work.Count()-before)
	})
	t.Logf("%s: %d records acknowledged, longest gap %s", when, work.Count(), work.Gap().Round(time.Millisecond))
}
