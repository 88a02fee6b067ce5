package sim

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
	synctest.Test(t, func(t *testing.T) {
		east, west := newPair(t, 1)
		west.connectDelay.Store(int64(time.Second))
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
			_, err = adminapi.Client(west.operate).ChangeLink(t.Context(), "dr", linkapi.Pause, linkapi.Change{})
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
