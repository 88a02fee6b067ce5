package group

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestResetLeavesOutADeletedTopicUnlessItIsNamed(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t)
	nodetest.Fill(t, kafka, "orders", 0)
	committed := kadm.OffsetResponses{} // as read before the deletion
	for _, topic := range []string{"deleted", "orders"} {
		committed.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic}})
	}
	q := resetting{to: "end"}
	moves, err := q.plan(t.Context(), kadm.NewClient(nodetest.Connect(t, kafka)), "billing", committed, false, io.Discard)
	if err != nil || len(moves) != 1 || moves[0].Topic != "orders" {
		t.Errorf("got %+v, %v, want only a move in orders", moves, err)
	}
	c := resetCommand(cli.Shell{Err: io.Discard, Lookup: func(string) (string, bool) { return "", false }})
	c.SetArgs(strings.Fields("billing --to end --topic deleted,orders --bootstrap " + kafka))
	c.SilenceErrors, c.SilenceUsage = true, true
	if err, want := c.ExecuteContext(t.Context()), "topic deleted does not exist"; !strings.Contains(fmt.Sprint(err), want) ||
		cli.IsMisuse(err) {
		t.Errorf("got %v, want a failure with %q", err, want)
	}
}
