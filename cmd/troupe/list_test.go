package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/topic"
)

// listed returns a number of each line of `troupe KIND list`, by name.
func (test *txnTest) listed(kind, field string) map[string]int64 {
	test.Helper()
	out := runShell(test.T, test.env, "", kind, "list", "--json", "--detail-timeout", "1m")
	var lines []map[string]any
	if err := json.Unmarshal([]byte(out), &lines); err != nil {
		test.Fatalf("%s list: got %s, want only JSON: %v", kind, out, err)
	}
	numbers := map[string]int64{}
	for _, line := range lines {
		numbers[line[kind].(string)] = int64(line[field].(float64))
	}
	return numbers
}

func TestListsShowSizesAndLagsOnlyIfTheyAreKnown(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want(strings.Repeat(strings.Repeat("x", 1000)+"\n", 5), "produce orders", "produced 5 records")
	test.want("", "consume orders --group billing --count 2", "xxx")
	commitFor(t, test.ctx, test.admin, "hidden")
	member := test.connect(kgo.ConsumerGroup("uncommitted"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	if err := member.PollFetches(test.ctx).Err(); err != nil {
		t.Fatal(err)
	}
	wantLags := func(want map[string]int64) {
		t.Helper()
		if got := test.listed("group", "lag"); !maps.Equal(got, want) {
			t.Errorf("lags: got %v, want %v", got, want)
		}
	}
	wantLags(map[string]int64{"billing": 3, "hidden": 5, "uncommitted": 5})
	if got := test.listed("topic", "bytes")["orders"]; got < 5000 {
		t.Errorf("size: got %d, want at least 5000", got)
	}
	for kind, unknown := range map[string]string{"group": `"lag": -1`, "topic": `"bytes": -1`} {
		for timeout, warns := range map[string]bool{"0": false, "1ns": true} {
			got := runShell(t, test.env, "", kind, "list", "--json", "--timeout", "1m", "--detail-timeout", timeout)
			if !strings.Contains(got, unknown) || strings.Contains(got, "\nexit ") || strings.Contains(got, "no response within") != warns {
				t.Errorf("%s list within %s: got %s, want success, %s, and a warning: %t", kind, timeout, got, unknown, warns)
			}
		}
	}
	topics, err := test.admin.ListTopics(test.ctx)
	if err != nil {
		t.Fatal(err)
	}
	topics["orders"].Partitions[1] = kadm.PartitionDetail{Topic: "orders", Partition: 1, Leader: -1}
	if got, _ := topic.Sizes(test.ctx, test.admin, topics); got["orders"] != -1 {
		t.Errorf("size with a partition that has no leader: got %d, want -1", got["orders"])
	}

	test.want("", "acl mode record", "record")
	for _, acl := range []string{"all --cluster --topic * --group *", "all --deny --group hidden", "create --deny --cluster --topic *"} {
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", "acl mode on --force", "on")
	wantLags(map[string]int64{"billing": 3, "hidden": -1, "uncommitted": 5})
	test.want("x\n", "produce new", "creating it needs the Create permission", "exit 1")
	test.want("", "acl add * describe --deny --cluster", "PERMISSION")
	if got := fmt.Sprint(test.listed("topic", "bytes")); got != "map[orders:-1]" {
		t.Errorf("sizes without the permission: got %s, want -1 for orders", got)
	}
	test.want("", "acl add * all --deny --topic orders", "PERMISSION")
	wantLags(map[string]int64{"billing": -1, "uncommitted": -1})
}

func TestDetailsDoNotWaitForAFrozenNode(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0") // it never responds
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(frozen.Addr().String()), kgo.RequestTimeoutOverhead(2*hangAfter))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	var warning strings.Builder
	var c cobra.Command
	c.SetContext(t.Context())
	c.SetErr(&warning)
	lags := cli.Details{Name: "lags", Timeout: 10 * time.Millisecond}
	lags.Request(&c, cl, func(_ context.Context, admin *kadm.Client) error {
		_, err := admin.ListTopics(ctx) // as franz-go's own lookups, it lacks the context of the request
		return err
	})
	if got, want := warning.String(), "some lags are unknown: no response within 10ms"; !strings.Contains(got, want) || ctx.Err() != nil {
		t.Errorf("got %q and %v, want %q before the timeout", got, ctx.Err(), want)
	}
}
