package brokersim

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/test/long"
)

// The checker finds a batch that was refused and is in the log, whichever it learns first.
func TestStoredRefusedBatchIsFound(t *testing.T) {
	long.Test(t)
	refusal := errors.New("the disk is full; nothing was appended")
	for name, tt := range map[string]struct {
		after  time.Duration
		err    error
		broken bool
	}{
		"refused, then there":   {0, refusal, true},
		"there, then refused":   {3 * time.Second, refusal, true},
		"epoch over, and there": {3 * time.Second, kerr.FencedLeaderEpoch, true},
		"nobody knew":           {3 * time.Second, kerr.RequestTimedOut, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := New(t, Nodes(3))
			c.CreateTopic("orders", 1, 3)
			c.Produce("orders", 1)
			c.Run(tt.after)
			c.checks.refused.answered(c.topics[1].partitions[0], c.clients.all[0].id, tt.err)
			c.Run(3 * time.Second)
			if got := c.broken != nil && c.broken.Checker == "refused"; got != tt.broken {
				t.Errorf("broken: %v", c.Broken())
			}
		})
	}
}
