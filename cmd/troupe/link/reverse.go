package link

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/reversal"
)

// reversing holds the flags of link switchover and link failback.
type reversing struct {
	Options
	sourceOperator, sourceConfig string
	reverseFrom, reverseConfig   string
	maxPause                     time.Duration
}

func switchoverCommand(s cli.Shell) *cobra.Command {
	var r reversing
	var cancel bool
	c := &cobra.Command{
		Use:   "switchover LINK --source-operator HOST:PORT",
		Short: "Move the producers from the source to this cluster without losing a record, and reverse the link",
		Long: "Closes the source's topics to producers, waits until its transactions have ended and all records and group offsets are\n" +
			"here, opens the copies, and has the source follow them. The source must be a Troupe cluster with all its nodes up.\n" +
			"If that takes longer than --max-pause, the source is opened again. If the command is killed, the source stays closed\n" +
			"until you run it again, with or without --cancel.",
		Example: "  troupe link switchover east --source-operator east:8080 --dry-run\n" +
			"  troupe link switchover east --source-operator east:8080 --source-config admin.properties --reverse-config link.properties",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if r.maxPause <= 0 {
			return cli.Misusef("--max-pause %s: want a positive duration such as 30s", r.maxPause)
		}
		if cancel && r.AcceptLoss {
			return cli.Misusef("--cancel loses nothing that --accept-loss could allow: give one of them")
		}
		if cancel {
			return r.run(c, args[0], reversal.Reversal.Cancel)
		}
		return r.run(c, args[0], reversal.Reversal.Switchover)
	}
	reversalFlags(s, c, &r)
	c.Flags().DurationVar(&r.maxPause, "max-pause", 30*time.Second, "how long no cluster may take producers")
	c.Flags().BoolVar(&r.AcceptLoss, "accept-loss", false,
		"continue although records would be missing, skipped or misread here; without it, the error names each case")
	c.Flags().BoolVar(&cancel, "cancel", false, "open the source again after a switchover that was interrupted")
	return c
}

func failbackCommand(s cli.Shell) *cobra.Command {
	var r reversing
	c := &cobra.Command{
		Use:   "failback LINK --source-operator HOST:PORT",
		Short: "After a failover, make the source that has returned follow this cluster",
		Long: "Closes the source's originals of the topics that have failed over, and reverses the link, so that only the difference is\n" +
			"copied. Records that never reached this cluster stay readable in forks there. The source must be a Troupe cluster.\n" +
			"Producers stay here: to move them back, run `troupe link switchover` in the other cluster once it has caught up.\n" +
			"If the clients have stayed in the source, as in a drill, run `troupe link resume` instead.",
		Example: "  troupe link failback east --source-operator east:8080 --dry-run",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error { return r.run(c, args[0], reversal.Reversal.Failback) }
	reversalFlags(s, c, &r)
	c.Flags().BoolVar(&r.AcceptLoss, "accept-loss", false,
		"close a source that is in use, and delete the offsets there of groups that the link does not copy")
	return c
}

func reversalFlags(s cli.Shell, c *cobra.Command, r *reversing) {
	AddFlags(s, c, &r.Options)
	f := c.Flags()
	f.StringVar(&r.sourceOperator, "source-operator", "", "the HTTP listener of a node of the link's source, `HOST:PORT`")
	f.StringVar(&r.sourceConfig, "source-config", "",
		"`FILE` with the properties of a Kafka client, with the credentials of an administrator of the source")
	f.StringVar(&r.reverseFrom, "reverse-from", "",
		"Kafka listeners of this cluster for the reverse link, `HOST:PORT,…`; by default those that --bootstrap advertises")
	f.StringVar(&r.reverseConfig, "reverse-config", "",
		"`FILE` with the properties of a Kafka client, with the credentials that the reverse link uses for this cluster")
}

func (r *reversing) run(c *cobra.Command, name string, steps func(reversal.Reversal, context.Context) (reversal.Result, error)) error {
	if r.sourceOperator == "" {
		return cli.Misusef("--source-operator HOST:PORT is required: the HTTP listener of a node of the link's source, which must be " +
			"Troupe")
	}
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	own := r.Shell
	own.Lookup = func(string) (string, bool) { return "", false } // the credentials for this cluster are not sent there
	source := cli.Operator{HTTP: r.sourceOperator, Listener: cli.ListenerChoice{Chosen: true}, Remote: cli.Remote{Timeout: r.Timeout,
		Credentials: cli.Credentials{Config: r.sourceConfig, Shell: own, Flags: pflag.NewFlagSet("", pflag.ContinueOnError)}}}
	warned := map[string]bool{}
	warn := func(warning string) {
		if !warned[warning] {
			cli.PrintWarnings(c.ErrOrStderr(), []string{warning})
		}
		warned[warning] = true
	}
	result, err := steps(reversal.Reversal{Link: name, Source: source.API(), Target: r.API(), Reverse: r.reverse, MaxPause: r.maxPause,
		DryRun: r.DryRun, AcceptLoss: r.AcceptLoss, Clock: clock.System(), Waiting: SayWaiting(c.ErrOrStderr()), Warn: warn}, ctx)
	for _, warning := range result.Warnings {
		warn(warning)
	}
	if err != nil {
		return err
	}
	if err := r.print(c.OutOrStdout(), result); err != nil || result.LeftBehind == nil {
		return err
	}
	return fmt.Errorf("the link is reversed, except for topics that were deleted here, or created in the source too late to be copied: "+
		"%s; they still take producers there, and no other cluster has their records", cli.Printable(cli.SomeOf(result.LeftBehind), ""))
}

// reverse implements reversal.Reversal.Reverse.
func (r *reversing) reverse(ctx context.Context) (string, msg.LinkCredentials, error) {
	bootstrap, credentials, err := readLinkCredentials(r.Shell.Err, r.reverseConfig)
	bootstrap = cmp.Or(r.reverseFrom, bootstrap)
	if err == nil && bootstrap == "" {
		bootstrap, err = r.advertised(ctx)
	}
	return bootstrap, credentials, err
}

// advertised returns the addresses of this cluster's nodes.
func (r *reversing) advertised(ctx context.Context) (string, error) {
	admin, err := r.Admin(ctx)
	if err != nil {
		return "", fmt.Errorf("looking up the addresses for the reverse link, which --reverse-from can name: %w", err)
	}
	defer admin.Close()
	nodes, err := admin.ListBrokers(ctx)
	if err != nil {
		return "", fmt.Errorf("looking up the addresses for the reverse link, which --reverse-from can name: %w", err)
	}
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, net.JoinHostPort(n.Host, fmt.Sprint(n.Port)))
	}
	return strings.Join(addresses, ","), nil
}

func (r *reversing) print(out io.Writer, result reversal.Result) error {
	if r.AsJSON {
		return cli.PrintJSON(out, result)
	}
	if err := r.PrintOutcome(out, linkapi.Outcome{Changes: result.Changes}); err != nil {
		return err
	}
	if result.PausedSeconds > 0 {
		fmt.Fprintf(out, "writes were paused for at most %.2f s: move the clients to this cluster now\n", result.PausedSeconds)
	}
	for _, f := range result.Forks {
		fmt.Fprintln(out, "in the former source,", describeFork(f.Topic, f.Fork, f.From))
	}
	return nil
}
