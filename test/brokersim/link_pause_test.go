package brokersim

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

func TestPauseOfALinkReturnsWhenAllNodesHaveStoppedIt(t *testing.T) {
	testPause(t, time.Second, false)
}

func TestPauseOfALinkIsPendingWhileANodeTakesLongToStopIt(t *testing.T) {
	testPause(t, 7*time.Second, true)
}

func testPause(t *testing.T, stopTakes time.Duration, wantPending bool) {
	synctest.Test(t, func(t *testing.T) {
		east, west := newPair(t, 1)
		west.connectDelay.Store(int64(stopTakes))
		err := east.During(func() error {
			client, err := east.connect(east.guests.machine)
			if err != nil {
				return err
			}
			defer client.Close()
			s := &switchovers{active: east, clients: map[*site]*kgo.Client{east: client}}
			if err := persist(func() error { return s.link(t.Context()) }); err != nil {
				return err
			}
			before := west.connecting.Load()
			requests := 0
			for outcome := (linkapi.Outcome{}); err == nil && requests < 20 && (requests == 0 || outcome.Pending != ""); requests++ {
				outcome, err = adminapi.Client(west.operate).ChangeLink(t.Context(), "dr", linkapi.Pause, linkapi.Change{})
			}
			if err == nil && requests > 1 != wantPending {
				return fmt.Errorf("got the end of the pause with request %d, want a pending one before: %v", requests, wantPending)
			}
			if after := west.connecting.Load(); err == nil && (before == 0 || after > 0) {
				return fmt.Errorf("got %d links at work before the pause and %d after it, want some and none", before, after)
			}
			return err
		})
		if err != nil {
			t.Fatal(errors.Join(err, west.Broken()))
		}
	})
}
