package clusterview

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

// BalanceStatus is empty if it can't be read, as without the permission. Progress is then shown without reasons.
func BalanceStatus(ctx context.Context, o *cli.Operator) msg.Balance {
	status, _ := o.API().BalanceStatus(ctx)
	return status
}

// Explained adds to unfinished progress what it waits for.
func Explained(ctx context.Context, o *cli.Operator, concerns func(msg.Obstacle) bool,
	how func(v, first *View) cli.Step) func(v, first *View) cli.Step {
	return func(v, first *View) cli.Step {
		s := how(v, first)
		if !s.Finished && s.Err == nil {
			s.Says += WaitingFor(BalanceStatus(ctx, o), concerns)
		}
		return s
	}
}

// WaitingFor returns the end of a line of progress: the first obstacle of concern, with the partitions that share it.
func WaitingFor(status msg.Balance, concerns func(msg.Obstacle) bool) string {
	var reason string
	var partitions []string
	for _, w := range status.Waits {
		if !concerns(w) || reason != "" && w.Reason != reason {
			continue
		}
		reason = w.Reason
		if w.Topic != "" {
			partitions = append(partitions, fmt.Sprintf("%s:%d", w.Topic, w.Partition))
		}
	}
	const few = 3 // the list is cut, so the others can't be counted
	if len(partitions) > few {
		partitions = append(partitions[:few], "…")
	}
	switch {
	case reason == "":
		return ""
	case partitions == nil:
		return "; waiting: " + reason
	}
	return fmt.Sprintf("; waiting for %s: %s", strings.Join(partitions, ", "), reason)
}

// Wait shows the progress that how reports until it is finished.
func Wait(ctx context.Context, o *cli.Operator, out io.Writer, how func(v, first *View) cli.Step) error {
	client, err := o.Connect(ctx)
	if err != nil {
		return fmt.Errorf("the request was accepted, but its progress can't be shown: %w", err)
	}
	defer client.Close()
	return WaitWith(ctx, o, client, out, how)
}

// WaitWith is Wait with a client that is already connected.
func WaitWith(ctx context.Context, o *cli.Operator, client *kgo.Client, out io.Writer, how func(v, first *View) cli.Step) error {
	if o.AsJSON {
		out = nil
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	var first *View
	return cli.Progress(ctx, out, func(ctx context.Context) (cli.Step, error) {
		v, err := Fetch(ctx, o, client)
		if err != nil {
			return cli.Step{}, err
		}
		if v.Unled {
			return cli.Step{Says: UnledSays}, nil
		}
		if first == nil {
			first = v
		}
		return how(v, first), nil
	})
}
