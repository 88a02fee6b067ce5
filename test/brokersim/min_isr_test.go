package brokersim

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMinISRAboveTheReplicationFactorNeedsEveryReplica(t *testing.T) {
	c := ward(t, false, nil, map[string]string{"min.insync.replicas": "5"})
	produce := func(when string, want error) {
		t.Helper()
		response, _ := c.call(1, c.orderAt(1), time.Second)
		if got := kerr.ErrorForCode(response.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	produce("with all replicas", nil)
	c.Wipe(3)
	c.Run(40 * time.Second)
	produce("with a lost replica", kerr.NotEnoughReplicas)
	c.Restart(3)
	c.Run(10 * time.Second)
	produce("with its replacement", nil)
}
