package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/streamsgroup"
)

// streamsMembership continues membership for a group that is neither a classic nor a consumer group.
func streamsMembership(ctx context.Context, cl *kgo.Client, name string) (*groupView, error) {
	g := streamsgroup.Describe(ctx, cl, name)[name]
	if errors.Is(g.Err, kerr.GroupIDNotFound) {
		return shareMembership(ctx, kadm.NewClient(cl), name)
	} else if g.Err != nil {
		return nil, fmt.Errorf("describing group %s: %w", name, g.Err)
	}
	return streamsView(g), nil
}

func streamsView(g *streamsgroup.Group) *groupView {
	v := consumerView(g.DescribedConsumerGroup)
	v.Type, v.MissingTopics = streamsgroup.Type, g.Missing
	for i := range v.Members {
		v.Members[i].Thread = &g.Threads[i]
	}
	return v
}

// printTasks prints what only a streams group has.
func (v *groupView) printTasks(out io.Writer) error {
	if len(v.MissingTopics) > 0 {
		fmt.Fprintf(out, "missing topics: %s\n", printable(strings.Join(v.MissingTopics, ", "), ""))
	}
	if v.Type != streamsgroup.Type || len(v.Members) == 0 {
		return nil
	}
	rows := [][]string{{"MEMBER", "PROCESS", "ENDPOINT", "ACTIVE", "STANDBY"}}
	for _, m := range v.Members {
		rows = append(rows, []string{m.ID, m.Thread.Process, cmp.Or(m.Thread.Endpoint, "-"),
			cmp.Or(strings.Join(m.Thread.Active, ","), "-"),
			cmp.Or(strings.Join(m.Thread.Standby, ","), "-")})
	}
	fmt.Fprintln(out)
	return table(out, rows)
}
