package node

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/test/long"
)

func TestNodeThatAloneHasNoRouteListenerIsNamed(t *testing.T) {
	long.Test(t)
	t.Parallel()
	first := startThree(t, func(o *Options) {
		if o.NATS = "127.0.0.1:0"; o.ID == 3 {
			o.Routes = ""
		}
	})[0]
	awaitReason(t, "the faults", func() error {
		return fmt.Errorf("%v", first.faults(func(string) bool { return true }))
	}, "[node 3 lacks a NATS route, so its NATS clients can't reach all partitions: open the port of --nats-routes between it and node 1")
}
