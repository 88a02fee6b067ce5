package perf

import (
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/perf"
)

func TestPerfProgressShowsTheLastSecond(t *testing.T) {
	now := perf.Progress{Elapsed: 3 * time.Second, RecordsPerSecond: 1234567.4, Latency: perf.Summary{Count: 1, P99: 12.34}}
	want := cli.Step{Done: 3000, All: 10_000, Says: "3 s: 1,234,567 records/s, ack p99 12.3 ms"}
	if got := perfStep(now, 10*time.Second); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
