package importing

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/ops/units"
)

// importing holds the flags of import.
type importing struct {
	cli.Remote
	from, fromConfig string
	filter           importer.Filter
	replicas         int16
	maxRate          string
	dryRun, finish   bool
	acceptLoss       bool

	says io.Writer
}

func Command(s cli.Shell) *cobra.Command {
	var m importing
	c := &cobra.Command{
		Use:   "import --from HOST:PORT",
		Short: "Migrate from Kafka: copy its topics, group offsets, ACLs and quotas, and follow it until you switch",
		Long: "Copies topics from a running Kafka cluster with their records, offsets, timestamps and configs, and then everything that\n" +
			"is new there. Consumers can read the copies at once, producers when the import is finished. It can be interrupted\n" +
			"at any time: the same command resumes it. To switch, stop the producers, and run it with --finish.\n" +
			"`troupe migrate` moves one application at a time instead.",
		Example: "  troupe import --from old:9092 --dry-run\n" +
			"  troupe import --from old:9092 --topic 'orders*' --exclude '*-test' --max-rate 50MiB\n" +
			"  troupe import --from old:9092 --from-config old.properties --finish",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		m.says = c.ErrOrStderr()
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return m.run(ctx, c.OutOrStdout())
	}
	s.RemoteFlags(c, &m.Remote)
	f := c.Flags()
	f.StringVar(&m.from, "from", "", "Kafka listeners of the cluster to copy, `HOST:PORT,…`")
	f.StringVar(&m.fromConfig, "from-config", "", "`FILE` with the properties of a Kafka client, with the credentials for that cluster")
	CopyFlags(f, &m.filter, &m.replicas, &m.maxRate)
	f.BoolVar(&m.dryRun, "dry-run", false, "only show how the clusters differ; change nothing")
	f.BoolVar(&m.finish, "finish", false, "exit when everything is copied and the source gets nothing new, and let producers write here")
	f.BoolVar(&m.acceptLoss, "accept-loss", false,
		"continue although records would be missing or misread here; without it, the error names each case")
	return c
}

// CopyFlags adds the flags that imports and links share.
func CopyFlags(f *pflag.FlagSet, filter *importer.Filter, replicas *int16, maxRate *string) {
	f.StringArrayVar(&filter.Topics, "topic", nil, "copy only topics with this name, `PATTERN` with * and ?; repeat for more")
	f.StringArrayVar(&filter.Excluded, "exclude", nil, "don't copy topics with this name, `PATTERN`; repeat for more")
	f.StringArrayVar(&filter.ExcludedGroups, "exclude-group", nil,
		"don't copy the offsets of groups with this name, `PATTERN`; repeat for more")
	f.StringSliceVar(&filter.Skip, "skip", nil, "leave out `groups,acls,quotas,users`, or some of them; only a link copies users")
	f.Int16Var(replicas, "replication-factor", -1, "replication factor of the topics here (default: the cluster's)")
	f.StringVar(maxRate, "max-rate", "off", "copy at most this much in a second, such as 50MiB")
}

// ParseMaxRate returns the bytes per second of --max-rate, or 0 for no limit.
func ParseMaxRate(text string) (int64, error) {
	limit, err := units.ParseBytes(text)
	if err != nil || limit < 1 {
		return 0, cli.Misusef("--max-rate %s: want a size such as 50MiB, or off", text)
	}
	if limit == math.MaxInt64 {
		return 0, nil
	}
	return limit, nil
}

// check returns the options that the flags amount to.
func (m *importing) check() (o importer.Options, err error) {
	if m.from == "" && m.fromConfig == "" {
		return o, cli.Misusef("--from HOST:PORT is required: a Kafka listener of the cluster to copy")
	}
	if m.dryRun && m.finish {
		return o, cli.Misusef("--dry-run changes nothing, and --finish does: give one of them")
	}
	if m.dryRun && m.acceptLoss {
		return o, cli.Misusef("--dry-run changes nothing that --accept-loss could allow: give one of them")
	}
	if err := m.filter.Check(); err != nil {
		return o, cli.Misuse(err)
	}
	limit, err := ParseMaxRate(m.maxRate)
	if err != nil {
		return o, err
	}
	o = m.filter.Options()
	o.BytesPerSecond, o.Timeout, o.ReplicationFactor, o.AcceptLoss = int(limit), m.Timeout, m.replicas, m.acceptLoss
	if o.Source, err = m.sourceConnector(); err != nil {
		return o, err
	}
	o.Say = func(text string) {
		if !m.AsJSON {
			fmt.Fprintln(m.says, cli.Printable(text, ""))
		}
	}
	return o, nil
}

func (m *importing) run(ctx context.Context, out io.Writer) error {
	o, err := m.check()
	if err != nil {
		return err
	}
	if o.Target, err = m.Connect(ctx, cli.FindsLeadersSoon); err != nil {
		return err
	}
	defer o.Target.Close()
	i, err := importer.New(ctx, o)
	if err != nil {
		return err
	}
	defer i.Close()
	cli.PrintWarnings(m.says, m.schemaWarnings(ctx, o))
	if !m.dryRun && !m.finish { // the others end with a report
		finished, err := i.CompareFinished(ctx)
		if err != nil {
			finished.Unknown = []string{"the records of finished topics: " + err.Error()}
		}
		warnOfLateRecords(m.says, finished)
		for _, unknown := range finished.Unknown {
			cli.PrintWarnings(m.says, []string{"not compared: " + unknown})
		}
	}
	if !m.dryRun {
		if err := m.copy(ctx, i, out); err != nil || !m.finish {
			return err
		}
		m.warnOfStaleGroups(ctx, i)
	}
	report, err := i.Compare(ctx)
	if err != nil {
		return err
	}
	if m.AsJSON {
		warnOfLateRecords(m.says, report)
		return cli.PrintJSON(out, report)
	}
	return printImportReport(out, report)
}

// warnOfStaleGroups is for an import that has finished only some topics. A job whose output is among them would repeat its last input.
func (m *importing) warnOfStaleGroups(ctx context.Context, i *importer.Importer) {
	stale, err := i.StaleGroups(ctx)
	if err != nil {
		cli.PrintWarnings(m.says, []string{"not compared: the offsets in topics that are still being copied: " + err.Error()})
	}
	if len(stale) > 0 {
		cli.PrintWarnings(m.says, []string{"these stopped groups lack their last offsets in topics that are still being copied, and " +
			"would REPEAT THEIR WORK here; run `troupe migrate move APPLICATION --group GROUP` before you start one: " + cli.SomeOf(stale)})
	}
}
