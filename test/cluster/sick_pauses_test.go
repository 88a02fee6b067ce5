package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

func TestNodeThatKeepsStandingStillIsNamedAndCanBeDrained(t *testing.T) {
	long.Test(t)
	t.Parallel()
	program.Troupe(t)
	m := sickFault{}.start(t)
	m.create("orders", 3, nil)
	m.awaitNoFault()
	starved, done := m.last(), make(chan struct{})
	var starving sync.WaitGroup
	defer starving.Wait()
	defer close(done)
	starving.Go(func() {
		for {
			starved.signal(syscall.SIGSTOP)
			time.Sleep(800 * time.Millisecond)
			starved.Resume()
			select {
			case <-done:
				return
			case <-time.After(200 * time.Millisecond):
			}
		}
	})
	var named clusterhealth.Fault
	poll.NoError(t, func() error {
		var faults []clusterhealth.Fault
		err := m.Node(1).decode("/admin/faults", &faults)
		at := slices.IndexFunc(faults, func(f clusterhealth.Fault) bool { return f.Cause == "repeated_pauses" && f.Node == starved.ID })
		if at < 0 {
			return fmt.Errorf("got %v and the error %v, want repeated_pauses of node %d", faults, err, starved.ID)
		}
		named = faults[at]
		return nil
	})
	if named.Severity != clusterhealth.Warning || named.BlocksRestart || !strings.Contains(named.Remedy, "`") {
		t.Errorf("got %+v, want a warning with a command, which passes the check", named)
	}
	m.runRemedy(named.Remedy, "")
	for _, p := range m.admin.partitions(t, "orders") {
		if p.Leader == starved.ID {
			t.Errorf("after the remedy: got the leader %d, want another one", p.Leader)
		}
	}
}
