package partition

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/txn"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/elections"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// recovery holds the flags of partition recover.
type recovery struct {
	cli.Operator
	unsafe, yes, leaderless, lost bool
	node                          int32
	include                       []string
}

func recoverCommand(s cli.Shell) *cobra.Command {
	var o recovery
	c := &cobra.Command{
		Use:   "recover {{TOPIC:PARTITION | --leaderless} --node NODE | --lost} --unsafe",
		Short: "Continue with one replica, after the majority is permanently lost; or empty, after all are",
		Long: "A partition that has lost the majority of its replicas can't elect a leader. If the lost replicas can be started\n" +
			"anywhere, start them instead of using this command.\n" +
			"The replica on NODE becomes the only one. Acknowledged records that it lacks are lost, so choose the node whose replica\n" +
			"has the most. First stop the nodes of the other replicas that still run: together they could be a majority, and\n" +
			"continue by themselves. When the other nodes return, they get new replicas from NODE; their old ones are not used\n" +
			"again. --leaderless recovers every partition that has no leader and has a replica on NODE.\n" +
			"A partition with a majority on running nodes is recovered only after no election has succeeded for 10 s.\n" + lostHelp,
	}
	c.Args, c.ValidArgsFunction = o.checkArguments, cli.CompleteTopics(&o.Remote)
	c.RunE = func(c *cobra.Command, args []string) error { return o.run(c, args) }
	s.OperatorFlags(c, &o.Operator)
	cli.DetachFlag(c, &o.Detach)
	c.Flags().BoolVar(&o.unsafe, "unsafe", false, "accept that acknowledged records may be lost")
	c.Flags().BoolVar(&o.leaderless, "leaderless", false, "recover every partition without a leader")
	c.Flags().BoolVar(&o.lost, "lost", false, "start every partition empty that has lost all its replicas")
	c.Flags().StringSliceVar(&o.include, "include", nil,
		"also start the lost partitions of this `TOPIC` empty: _schemas or __transaction_state; repeat for both")
	c.Flags().Int32Var(&o.node, "node", -1, "the `NODE` whose replica becomes the only one")
	c.Flags().BoolVar(&o.yes, "yes", false, "do not prompt for confirmation")
	return c
}

func (o *recovery) checkArguments(c *cobra.Command, args []string) error {
	for _, topic := range o.include {
		if consequences[topic] == "" {
			return cli.Misusef("invalid --include: got %q, want %s", topic, strings.Join(cli.SortedKeys(consequences), " or "))
		}
	}
	switch {
	case o.lost && (o.leaderless || len(args) > 0 || c.Flags().Changed("node")):
		return cli.Misusef("--lost recovers every partition that has lost all its replicas: give no partition, --node or --leaderless")
	case o.leaderless && len(args) > 0:
		return cli.Misusef("--leaderless recovers every partition without a leader: name none")
	case o.lost || o.leaderless:
		return nil
	case len(o.include) > 0:
		return cli.Misusef("--include needs --lost or --leaderless")
	case len(args) == 1 && !strings.Contains(args[0], ":"):
		return cli.Misusef("name the partition, too, for example %s:0", args[0])
	}
	return cli.Arguments(cobra.RangeArgs(1, 2))(c, args) // TOPIC PARTITION is accepted as well
}

func (o *recovery) run(c *cobra.Command, args []string) error {
	if o.lost && !o.unsafe {
		return cli.Misusef("--unsafe is required: the partitions start empty, and their old disks can't bring the records back afterwards")
	}
	if !o.lost && (!o.unsafe || o.node < 0) {
		return cli.Misusef("--unsafe and --node NODE are required: the replica on NODE becomes the only one, and records that only " +
			"others have will be lost")
	}
	plan, err := o.plan(c, args)
	if err != nil {
		return err
	}
	c.SetIn(bufio.NewReader(c.InOrStdin())) // a pipe may have several confirmations
	if err := o.confirm(c, plan.surviving); err != nil {
		return err
	}
	if err := o.confirmLost(c, plan.lost); err != nil {
		return err
	}
	for _, p := range plan.surviving {
		if err := o.recover(c, p); err != nil {
			return err
		}
	}
	restarted, failed := o.recoverLost(c, plan.lost)
	if all := slices.Concat(plan.surviving, restarted); len(all) > 0 && !o.Detach {
		if err := clusterview.Wait(c.Context(), &o.Operator, c.ErrOrStderr(), ledAgain(all)); err != nil {
			return errors.Join(failed, err)
		}
	}
	if slices.Contains(o.include, msg.TransactionsTopic) {
		failed = errors.Join(failed, txn.AbortOrphans(c.Context(), &o.Operator, c.ErrOrStderr()))
	}
	return failed
}

// choose returns the partitions to recover: the one in args, or all without a leader.
func (o *recovery) choose(ctx context.Context, says io.Writer, args []string) ([]clusterview.Partition, error) {
	if o.leaderless {
		return o.withoutLeader(ctx, says)
	}
	client, err := o.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return clusterview.Choose(ctx, o.AsCluster(client), []string{strings.Join(args, ":")})
}

// cli.WithoutLeader returns the partitions without a leader that have a replica on the node. A node that has died still
// counts as a leader for some seconds, until the cluster has fenced it, so cli.WithoutLeader waits for that, and for elections.
func (o *recovery) withoutLeader(ctx context.Context, says io.Writer) ([]clusterview.Partition, error) {
	client, err := o.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var all []clusterview.Partition
	var pending elections.Progress
	until := time.Now().Add(o.Timeout)
	err = cli.Progress(ctx, says, func(ctx context.Context) (cli.Step, error) {
		v, err := clusterview.Fetch(ctx, &o.Operator, client)
		if err != nil {
			return cli.Step{}, err
		}
		if v.Unled {
			return cli.Step{Err: errors.New(clusterview.UnledSays + "; see `troupe cluster recover --help`")}, nil
		}
		var silentlyLed int
		if all, silentlyLed = leaderless(v, o.node); silentlyLed > 0 && time.Now().Before(until) {
			return cli.Step{Says: fmt.Sprintf("waiting until the cluster has fenced nodes that do not respond; they led %s",
				wording.Counted(silentlyLed, "partition"))}, nil
		}
		if v.Uncounted || slices.ContainsFunc(all, func(p clusterview.Partition) bool { return overview.IsHidden(p.Topic) }) {
			return cli.Step{Err: fmt.Errorf("nothing was changed, as the leaderless partitions can't be listed: %w",
				clusterview.ErrHiddenTopics)}, nil
		}
		if n := pending.Observe(withRunningMajority(v, all), time.Now()); n > 0 {
			return cli.Step{Says: "waiting for elections in " + wording.Counted(n, "partition") +
				" with a majority on running nodes"}, nil
		}
		if len(all) == 0 {
			return cli.Step{Err: fmt.Errorf("there is nothing to recover: every partition with a replica on node %d has a leader",
				o.node)}, nil
		}
		says := wording.Counted(len(all), "partition") + " without a leader"
		if silentlyLed > 0 {
			says += fmt.Sprintf("; nodes that do not respond still count as the leaders of %d more: repeat the command for these",
				silentlyLed)
		}
		return cli.Step{Finished: true, Says: says}, nil
	})
	return all, err
}

// leaderless returns the partitions without a leader that have a replica on the node. silentlyLed is the number of
// those whose leader does not respond.
func leaderless(v *clusterview.View, node int32) (all []clusterview.Partition, silentlyLed int) {
	for _, t := range v.AllTopics() {
		for _, p := range t.Partitions {
			if !slices.Contains(p.Replicas, node) {
				continue
			}
			if p.Leader < 0 {
				all = append(all, clusterview.Partition{Topic: *t.Topic, Partition: p.Partition})
			} else if n := v.Node(p.Leader); n != nil && strings.HasPrefix(n.State, overview.Silent) {
				silentlyLed++
			}
		}
	}
	return all, silentlyLed
}

// withRunningMajority counts the replicated partitions that have most of their replicas on running nodes.
func withRunningMajority(v *clusterview.View, partitions []clusterview.Partition) (count int) {
	for _, at := range partitions {
		p, _ := v.FindPartition(at)
		running := 0
		for _, id := range p.Replicas {
			if n := v.Node(id); n != nil && strings.HasPrefix(n.State, overview.Alive) {
				running++
			}
		}
		if elections.Possible(running, len(p.Replicas)) {
			count++
		}
	}
	return count
}

// ledAgain reports how many of the partitions have a leader again. Their other replicas may need much longer.
func ledAgain(partitions []clusterview.Partition) func(v, _ *clusterview.View) cli.Step {
	return func(v, _ *clusterview.View) cli.Step {
		led, hidden := 0, 0
		for _, p := range partitions {
			now, listed := v.FindPartition(p)
			if !listed && v.HidesTopics() {
				hidden++
			} else if n := v.Node(now.Leader); n != nil && strings.HasPrefix(n.State, overview.Alive) {
				led++
			}
		}
		if hidden > 0 && led+hidden == len(partitions) {
			says := fmt.Sprintf("not waiting for the leaders of %s: %v", wording.Counted(hidden, "partition"),
				clusterview.ErrHiddenTopics)
			return cli.Step{Finished: true, Says: says}
		}
		if led == len(partitions) {
			return cli.Step{Finished: true, Says: wording.Counted(led, "partition") + " can be used again"}
		}
		return cli.Step{Done: int64(led), All: int64(len(partitions)),
			Says: fmt.Sprintf("%d of %s have a leader", led, wording.Counted(len(partitions), "partition"))}
	}
}

// confirm asks the operator for a confirmation, unless --yes is set.
func (o *recovery) confirm(c *cobra.Command, partitions []clusterview.Partition) error {
	if o.yes || len(partitions) == 0 {
		return nil
	}
	what, word, answer := fmt.Sprintf("replica of %s:%d on node %d becomes", partitions[0].Topic, partitions[0].Partition, o.node),
		"the topic's name", partitions[0].Topic
	if o.leaderless {
		what, word, answer = fmt.Sprintf("replicas of %s on node %d each become", wording.Counted(len(partitions), "partition"), o.node),
			"the number of partitions", fmt.Sprint(len(partitions))
	}
	fmt.Fprintf(c.ErrOrStderr(), "The %s the only one. Acknowledged records that it lacks are lost,\n"+
		"and the other replicas can't be used again. This can't be undone.\nType %s to continue: ", what, word)
	if input.ReadAnswer(c.InOrStdin()) != answer {
		return fmt.Errorf("the confirmation was not %q: nothing was changed", answer)
	}
	return nil
}

func (o *recovery) recover(c *cobra.Command, p clusterview.Partition) error {
	done, err := o.API().RecoverPartition(c.Context(), p.Topic, p.Partition, o.node)
	if err != nil {
		return err
	}
	return o.print(c, done)
}

func (o *recovery) print(c *cobra.Command, done adminapi.Recovered) error {
	if o.AsJSON {
		return cli.PrintJSON(c.OutOrStdout(), done)
	}
	if done.Empty {
		fmt.Fprintf(c.OutOrStdout(), "%s:%d starts empty on node %d\n", done.Topic, done.Partition, done.Node)
		return nil
	}
	fmt.Fprintf(c.OutOrStdout(), "%s:%d continues with the replica on node %d alone; ", done.Topic, done.Partition, done.Node)
	if len(done.Left) == 0 {
		fmt.Fprintln(c.OutOrStdout(), "it had no other replicas")
		return nil
	}
	fmt.Fprintf(c.OutOrStdout(), "the nodes of the others, %v, get new replicas when they return\n", done.Left)
	return nil
}
