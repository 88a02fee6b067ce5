package group

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestDescribeOutlastsRefusedConnections(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t)
	nodetest.Fill(t, kafka, "orders", 2)
	commitFor(t, t.Context(), kadm.NewClient(nodetest.Connect(t, kafka)), "billing")
	var dials atomic.Int32
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if dials.Add(1) <= 3 {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	cl := nodetest.Connect(t, kafka, kgo.RequestRetries(0), kgo.Dialer(dial))
	var out strings.Builder
	r := cli.Operator{Remote: cli.Remote{Timeout: hangAfter}}
	if err := describeGroups(t.Context(), &r, cl, &out, &out, []string{"billing"}); !strings.Contains(out.String(), "lag 2,") {
		t.Errorf("got %q and %v, want a lag of 2", &out, err)
	}
}

func TestLagIsUnknownIfALeaderHasNotResponded(t *testing.T) {
	onlyFirst := func(offset int64) kadm.ListedOffsets { return kadm.ListedOffsets{"orders": {0: {Offset: offset}}} }
	for name, committed := range map[string]map[int32]kadm.OffsetResponse{
		"with a commit":    {0: {Offset: kadm.Offset{Topic: "orders", At: 2}}, 1: {Offset: kadm.Offset{Topic: "orders", Partition: 1}}},
		"without a commit": {0: {Offset: kadm.Offset{Topic: "orders", At: 2}}},
	} {
		var v View
		v.addPartitions(kadm.OffsetResponses{"orders": committed})
		v.measure(logRanges{kadm.TopicDetails{"orders": {Partitions: kadm.PartitionDetails{0: {}, 1: {}}}}, onlyFirst(0), onlyFirst(5)})
		var out strings.Builder
		if err := v.Print(&out); err != nil || !strings.Contains(out.String(), "lag -,") || v.Partitions[0].Lag != 3 {
			t.Errorf("%s there: got %s and %v, want an unknown sum, and a lag of 3 in partition 0", name, &out, err)
		}
	}
}

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute

func commitFor(t *testing.T, ctx context.Context, adm *kadm.Client, group string) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, At: 0, LeaderEpoch: -1})
	if err := adm.CommitAllOffsets(ctx, group, offsets); err != nil {
		t.Fatal(err)
	}
}
