package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/poll"
)

// load is traffic that runs while a test injects faults.
type load struct {
	*traffic.Traffic
	t    testing.TB
	stop context.CancelFunc
	done chan error
}

// underLoad creates a topic with three replicas, and starts producers and a consumer.
func underLoad(t testing.TB, c *Cluster, partitions int32, pace traffic.Pace) *load {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	l := &load{traffic.New(c.Bootstrap()...), t, stop, make(chan error, 2)}
	l.Pace = pace
	t.Cleanup(stop)
	if err := l.Create(t.Context(), partitions, 3); err != nil {
		t.Fatal(err)
	}
	go func() { l.done <- l.Run(ctx, 0) }()
	go func() { l.done <- l.Follow(ctx) }()
	poll.Until(t, "every partition is produced to", func() bool { return len(l.Partitions()) == int(partitions) })
	l.mustContinue("at first")
	return l
}

// mustContinue fails the test if a partition acknowledges no more records, and logs the longest gap.
func (l *load) mustContinue(when string) {
	l.t.Helper()
	if err := awaitFlow(l.Traffic); err != nil {
		l.t.Fatalf("%s: %v; producers got the errors %v", when, err, l.Refused())
	}
	l.t.Logf("%s: %d records acknowledged, longest gap %s", when, l.Count(), l.Gap().Round(time.Millisecond))
}

// stopAndVerify stops the traffic and checks all acknowledged records.
func (l *load) stopAndVerify() {
	l.t.Helper()
	l.stop()
	for range 2 {
		if err := <-l.done; err != nil {
			l.t.Error(err)
		}
	}
	for _, err := range l.Refused() {
		l.t.Errorf("a producer got the error: %v", err)
	}
	verify(l.t, l.Traffic)
}
