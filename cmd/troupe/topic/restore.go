package topic

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/mirror/backup"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// restoring has the flags of a restore, and its backup.
type restoring struct {
	cli.Operator
	name     string
	replicas int16
	configs  map[string]string
	groups   bool
	dryRun   bool

	skipACLs      bool
	skipSchemas   bool
	schemaContext string
	acceptLoss    bool

	dir    string
	backup *backup.Backup
	says   io.Writer
}

func restoreCommand(s cli.Shell) *cobra.Command {
	var r restoring
	c := &cobra.Command{
		Use:   "restore DIR",
		Short: "Create a topic from a backup",
		Long: "The topic gets the records, offsets, timestamps and configs of the backup, which `troupe topic backup` made, in this or\n" +
			"another cluster. It appears when everything is restored. Corrupt and incomplete backups are rejected before anything is\n" +
			"changed. If retention would soon delete restored records, it is lifted, unless --set names a retention.",
		Example: "  troupe topic restore /backup/orders\n  troupe topic restore /backup/orders --as orders-yesterday",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := configflag.Prepare(c.ErrOrStderr(), msg.TopicResource, r.configs); err != nil {
			return err
		}
		r.schemaContext = strings.TrimPrefix(r.schemaContext, ".")
		if r.schemaContext != "" && (r.skipSchemas || msg.CheckTopicName(r.schemaContext) != nil) {
			return cli.Misusef("--schema-context %q: want letters, digits, '.', '_' and '-', and no --skip-schemas", r.schemaContext)
		}
		r.dir, r.says = args[0], c.ErrOrStderr()
		if err := r.run(c.Context(), c.OutOrStdout()); err != nil {
			return fmt.Errorf("restoring %s: %w", r.dir, err)
		}
		return nil
	}
	s.OperatorFlags(c, &r.Operator)
	c.Flags().StringVar(&r.name, "as", "", "the `NAME` of the new topic; by default that of the topic in the backup")
	c.Flags().Int16Var(&r.replicas, "replication-factor", -1, "the replication factor (default: the cluster's)")
	c.Flags().Var(configflag.Assignments{Values: &r.configs}, "set",
		"a topic config that replaces that of the backup, `KEY=VALUE`"+configflag.UnitsHelp)
	c.Flags().BoolVar(&r.groups, "groups", false,
		"also set the offsets and configs that groups had; they must have no members")
	cli.SkipACLsFlag(c, &r.skipACLs, cli.EscapeDenialsUsage)
	c.Flags().BoolVar(&r.skipSchemas, "skip-schemas", false, "don't add the records' schemas to the schema registry")
	c.Flags().StringVar(&r.schemaContext, "schema-context", "",
		"add the schemas to the registry's context `NAME`, which has ids of its own")
	c.Flags().BoolVar(&r.acceptLoss, "accept-loss", false, "restore even if records may be decoded with other schemas than their own")
	c.Flags().BoolVar(&r.dryRun, "dry-run", false, "only check the backup; create nothing")
	return c
}

func (r *restoring) run(ctx context.Context, out io.Writer) (err error) {
	if r.backup, err = backup.Open(r.dir); err != nil {
		return err
	}
	if r.name == "" {
		r.name = r.backup.Topic
	}
	r.warnOfGaps()
	if r.dryRun {
		err = r.backup.PreviewConfigs(ctx, r.says, r.dir, r.configs)
		fmt.Fprintln(r.says, "the cluster was not checked: its bounds, topics, schemas or ACLs may still reject the restore")
	} else {
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer stop()
		err = r.create(ctx)
	}
	if err != nil {
		return err
	}
	if r.AsJSON {
		return cli.PrintJSON(out, struct {
			Topic string `json:"topic"`
			*backup.Backup
		}{r.name, r.backup})
	}
	done := "restored"
	if r.dryRun {
		done = "the backup is intact, and has the records for"
	}
	_, err = fmt.Fprintf(out, "%s %s: %s, %d bytes\n", done, r.name, wording.Counted(len(r.backup.Partitions), "partition"),
		r.backup.Bytes())
	return err
}

// warnOfGaps names what the user who made the backup could not see.
func (r *restoring) warnOfGaps() {
	if r.backup.Configs == nil && r.configs["cleanup.policy"] == "" && r.configs["retention.ms"] == "" {
		fmt.Fprintln(r.says, "warning: the backup was made without the DescribeConfigs permission, so the topic keeps all records, and "+
			"otherwise gets the cluster's defaults: give the original's configs with --set")
	}
	if r.groups && len(r.backup.Groups)+len(r.backup.ShareGroups) == 0 {
		fmt.Fprintln(r.says,
			"warning: --groups commits nothing: a backup has only the offsets of groups that its user was allowed to describe")
	}
}

// create connects, and creates the topic.
func (r *restoring) create(ctx context.Context) error {
	cl, err := r.Connect(ctx, cli.FindsLeadersSoon)
	if err != nil {
		return err
	}
	defer cl.Close()
	err = r.backup.Restore(ctx, backup.RestoreOptions{
		Options: backup.Options{Client: cl, Dir: r.dir, Says: r.says, Quiet: r.AsJSON, AcceptLoss: r.acceptLoss},
		Name:    r.name, ReplicationFactor: r.replicas, Configs: r.configs, Groups: r.groups, Timeout: r.Timeout, Fork: r.fork,
		SkipSchemas: r.skipSchemas, SchemaContext: r.schemaContext,
	})
	if err != nil {
		return err
	}
	propagation.AwaitTopics(ctx, cl, r.name)
	return nil
}

// fork implements backup.RestoreOptions.Fork.
func (r *restoring) fork(ctx context.Context, staging string, configs map[string]string, validateOnly bool) error {
	q := adminapi.Fork{Topic: r.name, Configs: configs, OnlyConfigs: true, ValidateOnly: validateOnly}
	if r.name != r.backup.Topic && !r.skipACLs {
		q.Original = r.backup.Topic
	}
	forked, err := r.API().Fork(ctx, staging, q)
	if slices.Contains(forked.Warnings, admin.MissingReplicasWarning) { // the others are about the staging topic
		fmt.Fprintln(r.says, "warning:", admin.MissingReplicasWarning)
	}
	return err
}
