package main

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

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
	r := operator{remote: remote{timeout: hangAfter}}
	if err := r.describeGroups(t.Context(), cl, &out, &out, []string{"billing"}); !strings.Contains(out.String(), "lag 2,") {
		t.Errorf("got %q and %v, want a lag of 2", &out, err)
	}
}

func TestDescribeShowsWhatAUserWithFewPermissionsMaySee(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("x\n", "produce hidden", "produced 1 record")
	member := test.connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders", "hidden"), kgo.DisableAutoCommit())
	if err := member.PollFetches(test.ctx).Err(); err != nil {
		t.Fatal(err)
	}
	test.want("", "acl mode record", "record")
	for _, acl := range []string{"read --topic orders --group billing", "alter --cluster"} {
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", "acl mode on --force", "on")
	test.want("", "acl add * describe --deny --cluster", "PERMISSION")
	for line, want := range map[string]string{
		"topic describe orders": "  -\n! warning: the configs of orders are not shown", "partition describe orders": "leader",
		"group describe billing": "lag -,",
		"txn list":               "! there are no transactional ids to list, or none that you have permission to see",
	} {
		if got := runShell(t, test.env, "", strings.Fields(line)...); !strings.Contains(got, want) || strings.Contains(got, "\nexit ") {
			t.Errorf("troupe %s: got %s, want success and %q", line, got, want)
		}
	}
	test.want("", "topic describe orders --configs", "an administrator can", "and see which ACL decides", "exit 1")
}
