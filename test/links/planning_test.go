//go:build e2e

package links

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/test/internal/franz"
)

func TestPlanning(t *testing.T) {
	share(t, startPair(t, 1), map[string]func(t *testing.T, old, here *site){
		"a migration outlasts the deletion of a topic":     testPlanBesideDeletion,
		"a copy leaves out a topic that is held meanwhile": testPlanBesideWayBack,
	})
}

func testPlanBesideDeletion(t *testing.T, old, here *site) {
	old.create("brief", 1)
	deleteTopic := sync.OnceFunc(func() { old.deleteTopic("brief") })
	run := migration{t, old, here}.open(func(moment string) bool {
		if moment == "before ListOffsets" {
			deleteTopic()
		}
		return false
	})
	defer run.Close()
	_, err := run.Plan(here.ctx())
	check(t, err)
}

// A link stops selecting a topic when an application's way back closes it, which also gives it the configs of a copy.
func testPlanBesideWayBack(t *testing.T, old, here *site) {
	old.create("held", 1)
	var planning, held atomic.Bool
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return dyingConn{conn, func(moment string) bool {
			held.CompareAndSwap(false, planning.Load() && moment == "before DescribeConfigs")
			return false
		}}, err
	}
	i, err := importer.New(here.ctx(), importer.Options{Target: here.client, Timeout: time.Minute, Clock: clock.System(),
		ReplicationFactor: -1, Selected: func(topic string) bool { return topic == "held" && !held.Load() },
		Source: func(_ context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
			return franz.NewClient(old.options(append(opts, kgo.Dialer(dial))...)...)
		}})
	check(t, err)
	defer i.Close()
	planning.Store(true)
	planned, _, err := i.Plan(here.ctx())
	check(t, err)
	check(t, equal("the topic was held during the plan", held.Load(), true))
	check(t, equal("the number of planned topics", len(planned), 0))
}
