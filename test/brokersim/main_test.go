// The simulator runs on one goroutine, except beside a real client.
//troupe:norace /gateway/client /kgo /nats.go
//troupe:simulated

package brokersim_test

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain has the collector run seldom: a simulation makes much garbage and holds little.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}
