package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// NoteIfNone explains an empty list, from which the cluster omits what the user may not describe. Scripts don't parse standard error.
func NoteIfNone(c *cobra.Command, none bool, what string) {
	if none {
		fmt.Fprintf(c.ErrOrStderr(), "there are no %s to list, or none that you have permission to see\n", what)
	}
}

// Details is a column of a list that needs requests to further nodes. A list succeeds without it, so neither a dead node nor a missing
// permission holds up a script. It has a timeout of its own, as a script that raises --timeout does not mean to wait for it.
type Details struct {
	Name    string // in the plural
	Timeout time.Duration
}

func (d *Details) AddFlag(c *cobra.Command) {
	c.Flags().DurationVar(&d.Timeout, "detail-timeout", 3*time.Second, "how long to wait for the "+d.Name+"; with 0 they are not requested")
}

// Request calls fetch with a client like cl, and says why some details are unknown, unless the user merely lacks the permission to see
// them.
func (d *Details) Request(c *cobra.Command, cl *kgo.Client, fetch func(context.Context, *kadm.Client) error) {
	if d.Timeout <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(c.Context(), d.Timeout)
	defer cancel()
	// The whole client ends with ctx, as franz-go looks up topic ids regardless of a request's context.
	bounded, err := kgo.NewClient(slices.Concat(cl.Opts(), []kgo.Opt{kgo.WithContext(ctx)})...)
	if err == nil {
		defer bounded.Close()
		err = fetch(ctx, kadm.NewClient(bounded))
	}
	if err == nil || LacksRight(err) {
		return
	}
	cause := Printable(err.Error(), "")
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		cause = fmt.Sprintf("no response within %s (--detail-timeout)", d.Timeout)
	}
	fmt.Fprintf(c.ErrOrStderr(), "warning: some %s are unknown: %s; `troupe cluster status` shows which nodes respond\n", d.Name, cause)
}
