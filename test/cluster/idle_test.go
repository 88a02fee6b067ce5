package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
)

// The node is killed again and again while partitions are closed and opened between almost any two requests.
func TestKilledNodeKeepsRecordsOfClosingPartitions(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(1), Room(0), IdleAfter(300*time.Microsecond))
	work := traffic.New(c.Bootstrap()...)
	if err := work.Create(t.Context(), 8, 1); err != nil {
		t.Fatal(err)
	}
	for round := range 6 {
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- work.Run(ctx, round) }()
		time.Sleep(time.Duration(100+70*round) * time.Millisecond) // how long the work goes on
		c.Node(1).Kill()
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		c.Node(1).Start()
	}
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	broken, err := work.Verify(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range broken {
		t.Error(b)
	}
}
