package link

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clientconfig"
	"github.com/troupe/troupe/cmd/troupe/importing"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// linkCreation holds the flags of link create.
type linkCreation struct {
	Options
	from, fromConfig string
	filter           importer.Filter
	prefix, maxRate  string
	replicas         int16
	replace, force   bool
}

func createCommand(s cli.Shell) *cobra.Command {
	var l linkCreation
	c := &cobra.Command{
		Use:   "create LINK --from HOST:PORT",
		Short: "Create a link that copies topics from another cluster",
		Long: "The nodes of this cluster copy the topics with their offsets, and follow new records, topics, partitions, configs, group\n" +
			"offsets, ACLs and quotas. The copies are read-only until a switchover or a failover. The nodes must reach the source, and\n" +
			"keep the credentials of --from-config in the cluster's metadata.",
		Example: "  troupe link create east --from east:9092 --dry-run\n" +
			"  troupe link create east --from east:9092 --from-config east.properties --exclude '*-test' --max-rate 50MiB\n" +
			"  troupe link create east --from east:9092 --topic 'orders*' --prefix east.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error { return l.run(c.Context(), c.OutOrStdout(), args[0]) }
	AddFlags(s, c, &l.Options)
	f := c.Flags()
	f.StringVar(&l.from, "from", "", "Kafka listeners of the source, `HOST:PORT,…`")
	f.StringVar(&l.fromConfig, "from-config", "", "`FILE` with the properties of a Kafka client, with the credentials for the source")
	f.StringVar(&l.prefix, "prefix", "",
		"`TEXT` that precedes the names of the copies; such a link copies no ACLs or quotas, and can't be reversed")
	f.BoolVar(&l.replace, "replace", false, "replace all settings and the credentials of an existing link; see also link rotate")
	f.BoolVar(&l.force, "force", false, "with --replace: drop the link's --topic, --exclude, --exclude-group or --skip if they are omitted")
	f.BoolVar(&l.AcceptLoss, "accept-loss", false, "copy records although their schema ids stand for other schemas in this cluster")
	importing.CopyFlags(f, &l.filter, &l.replicas, &l.maxRate)
	return c
}

func (l *linkCreation) run(ctx context.Context, out io.Writer, name string) error {
	if err := l.filter.Check(); err != nil {
		return cli.Misuse(err)
	}
	if l.force && !l.replace {
		return cli.Misusef("--force has no effect without --replace")
	}
	rate, err := importing.ParseMaxRate(l.maxRate)
	if err != nil {
		return err
	}
	if l.replicas < 1 && l.replicas != -1 {
		return cli.Misusef("--replication-factor %d: want a positive number, or -1 for the cluster's default", l.replicas)
	}
	bootstrap, credentials, err := readLinkCredentials(l.Shell.Err, l.fromConfig)
	if err != nil {
		return err
	}
	settings := msg.LinkSettings{Bootstrap: cmp.Or(l.from, bootstrap), Topics: l.filter.Topics, Excluded: l.filter.Excluded,
		ExcludedGroups: l.filter.ExcludedGroups, Skip: l.filter.Skip, Prefix: l.prefix, ReplicationFactor: max(l.replicas, 0),
		BytesPerSecond: rate}
	if settings.Bootstrap == "" {
		return cli.Misusef("--from HOST:PORT is required: a Kafka listener of the cluster to copy")
	}
	outcome, err := l.API().ChangeLink(ctx, name, linkapi.Create, linkapi.Change{DryRun: l.DryRun, Settings: &settings,
		Credentials: credentials, Replace: l.replace, Confirmed: l.force, AcceptLoss: l.AcceptLoss})
	if err != nil {
		return err
	}
	cli.PrintWarnings(l.Shell.Err, outcome.Warnings)
	if err := l.PrintOutcome(out, outcome); err != nil || l.AsJSON || len(outcome.Changes) == 0 {
		return err
	}
	if len(outcome.Topics) == 0 {
		_, err := fmt.Fprintln(out, "the source has no topic for the link yet")
		return err
	}
	rows := [][]string{{"TOPIC", "PARTITIONS"}}
	for _, t := range outcome.Topics {
		rows = append(rows, []string{t.Topic, fmt.Sprint(t.Partitions)})
	}
	return cli.Table(out, rows)
}

// readLinkCredentials reads the properties of a Kafka client, and the files that they name, as the nodes don't have these.
func readLinkCredentials(warnings io.Writer, file string) (bootstrap string, to msg.LinkCredentials, err error) {
	if file == "" {
		return "", to, nil
	}
	c, err := clientconfig.ReadSource(file)
	if err != nil {
		return "", to, cli.Misuse(err)
	}
	for _, warning := range c.Warnings {
		fmt.Fprintf(warnings, "warning: %s: %s\n", file, warning)
	}
	if c.TokenFile != "" {
		return "", to, cli.Misusef("%s: a link can't renew an OAUTHBEARER token from a file: give it the URL of a token endpoint, with "+
			"the id and the secret of a client", file)
	}
	if to, err = c.Credentials(); err != nil {
		return "", to, cli.Misusef("%s: %w", file, err)
	}
	return c.Bootstrap, to, nil
}
