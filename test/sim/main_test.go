// The simulator runs on one goroutine, except beside a real client.
//troupe:norace /gateway/client /kgo /nats.go
//troupe:simulated

package sim_test

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"
)

var (
	fromSeed = flag.Uint64("sim.from", 1, "the first seed of searches")
	asChild  = flag.Bool("sim.child", false, "fail as a user's test would, for a parent that reads the output")
)

// TestMain has the collector run seldom: a simulation makes much garbage and holds little.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}
