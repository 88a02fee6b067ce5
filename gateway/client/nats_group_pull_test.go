package client

import (
	"context"
	"testing"
)

// The fake node returns one message for each pull, so a member that counts it as quick requests two the next time.
func TestPullsGrowOnlyForHandlersWhoseResultsAreStored(t *testing.T) {
	for name, publishes := range map[string]bool{"a plain handler": false, "a handler that publishes": true} {
		t.Run(name, func(t *testing.T) {
			f, s, ctx := joinFakeGroup(t)
			c, err := Connect(ctx, f.url)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			running, stop := context.WithCancel(ctx)
			largest, result := 0, new(Future)
			g := c.Group(s.group, s.topics, MaxBuffered(1), ManualCommit())
			err = g.Run(running, func(ctx context.Context, m Message) error {
				f.mu.Lock()
				largest = max(largest, f.lastPull.Batch)
				f.mu.Unlock()
				result.resolve(Ack{}, nil)
				switch {
				case largest > 1 || publishes && m.Offset >= 200:
					stop()
				case publishes:
					result = new(Future)
					callOf(ctx).add(result)
				}
				return nil
			})
			stop()
			if err != nil || (largest > 1) == publishes {
				t.Errorf("got pulls of up to %d messages (%v), want more than one: %t", largest, err, !publishes)
			}
		})
	}
}
