package local

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestALocalClusterNamesTheNodesThatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var printed strings.Builder
		l := &local{nodes: 2, data: "data", port: 9092, err: &printed, mu: new(sync.Mutex), pids: map[int]int{1: 77}}
		var ready sync.WaitGroup
		ready.Go(func() { time.Sleep(2 * slowStart) })
		l.awaitNodes(&ready)
		synctest.Wait()
		want := "node 2 is not ready after 30s: http://127.0.0.1:8180/readyz and data/node2.log say what it waits for\n"
		if got := printed.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
