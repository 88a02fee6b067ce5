package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// partitionMove holds the flags of cluster move.
type partitionMove struct {
	cli.Operator
	configflag.SecondLook
	to              []string
	cancel, release bool
}

// plannedMove is a partition's replicas before and after a move.
type plannedMove struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
}

func (m plannedMove) String() string {
	return fmt.Sprintf("%s:%d from %s to %s", m.Topic, m.Partition, cli.Joined(m.From), cli.Joined(m.To))
}

func moveCommand(s cli.Shell) *cobra.Command {
	var o partitionMove
	c := &cobra.Command{
		Use:   "move TOPIC[:PARTITION]… --to NODE,…",
		Short: "Reassign partitions to other nodes, or cancel their moves",
		Long: "Moves partitions to the nodes of --to. The first node gets the preferred leader; with several partitions, each next one\n" +
			"begins one node later, which spreads the leaders. With leader.racks, the racks decide first.\n" +
			"A topic without a partition means all of its partitions. Old replicas are removed only when the new ones are complete.\n" +
			"Fewer nodes than a partition has replicas lower its replication factor, which needs --accept-loss.\n" +
			"The balancer leaves these partitions alone, also after --cancel, until --release.",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) error { return o.run(c, args) },
	}
	c.ValidArgsFunction = cli.CompleteTopics(&o.Remote)
	s.OperatorFlags(c, &o.Operator)
	cli.DetachFlag(c, &o.Detach)
	o.AddFlags(c, "move the partitions although they are left with fewer replicas")
	c.Flags().StringSliceVar(&o.to, "to", nil, "the nodes to move to, `NODE,…`, the preferred leader first")
	c.Flags().BoolVar(&o.cancel, "cancel", false, "cancel the moves of these partitions instead")
	c.Flags().BoolVar(&o.release, "release", false, "let the balancer move these partitions again instead")
	return c
}

// targets checks the flags, and returns the nodes of --to.
func (o *partitionMove) targets() (nodes []int32, _ error) {
	switch {
	case o.release && (o.cancel || len(o.to) > 0):
		return nil, cli.Misusef("give --release without --to and --cancel")
	case (o.cancel || o.release) != (len(o.to) == 0):
		return nil, cli.Misusef("give either --to NODE,… or --cancel")
	case len(o.to) == 0 && (o.DryRun || o.AcceptLoss):
		return nil, cli.Misusef("--dry-run and --accept-loss need --to")
	}
	for _, text := range o.to {
		id, err := nodeID(strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}
		if slices.Contains(nodes, id) {
			return nil, cli.Misusef("--to %s: node %d is named twice", strings.Join(o.to, ","), id)
		}
		nodes = append(nodes, id)
	}
	return nodes, nil
}

func (o *partitionMove) run(c *cobra.Command, args []string) error {
	nodes, err := o.targets()
	if err != nil {
		return err
	}
	ctx, out := c.Context(), c.OutOrStdout()
	client, err := o.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	m, partitions, err := clusterview.ChooseWithMetadata(ctx, o.AsCluster(client), args)
	if err != nil {
		return err
	}
	if o.release {
		return releaseAll(ctx, &o.Operator, out, args)
	}
	moves := make([]plannedMove, len(partitions))
	for i, p := range partitions {
		first := i % max(1, len(nodes))
		moves[i] = plannedMove{p.Topic, p.Partition, m.Topics[p.Topic].Partitions[p.Partition].Replicas,
			slices.Concat(nodes[first:], nodes[:first])}
	}
	if o.cancel {
		if err := o.start(ctx, client, moves); err != nil {
			return err
		}
		return sayMoved(&o.Operator, out, partitions, nil)
	}
	loss := lostReplicas(ctx, o.Timeout, client, moves)
	if o.DryRun {
		return o.showMoves(c, client, moves, loss)
	}
	if loss != "" && !o.AcceptLoss {
		return configflag.UnconfirmedLoss(loss)
	}
	if err := o.start(ctx, client, moves); err != nil {
		return err
	}
	if !o.Detach {
		concerns := func(w msg.Obstacle) bool {
			return slices.Contains(partitions, clusterview.Partition{Topic: w.Topic, Partition: w.Partition})
		}
		arrival := clusterview.Explained(ctx, &o.Operator, concerns, arrivalOf(partitions, nodes))
		if err := clusterview.WaitWith(ctx, &o.Operator, client, out, arrival); err != nil {
			return partlyMoved(err, moves)
		}
	}
	return sayMoved(&o.Operator, out, partitions, nodes)
}

// lostReplicas says which moves lower a replication factor, or returns "". Replicas that an unfinished move adds don't count, if the
// cluster tells which these are.
func lostReplicas(ctx context.Context, timeout time.Duration, client *kgo.Client, moves []plannedMove) string {
	var fewer kadm.TopicsSet
	for _, m := range moves {
		if len(m.To) < len(m.From) {
			fewer.Add(m.Topic, m.Partition)
		}
	}
	if fewer == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	moving, _ := kadm.NewClient(client).ListPartitionReassignments(ctx, fewer)
	var lowered []string
	for _, m := range moves {
		if factor := len(m.From) - len(moving[m.Topic][m.Partition].AddingReplicas); len(m.To) < factor {
			lowered = append(lowered, fmt.Sprintf("%s:%d from %d to %d", m.Topic, m.Partition, factor, len(m.To)))
		}
	}
	if lowered == nil {
		return ""
	}
	return "the move lowers the replication factor of " + cli.SomeOf(lowered)
}

func (o *partitionMove) showMoves(c *cobra.Command, client *kgo.Client, moves []plannedMove, loss string) error {
	members, err := o.AsCluster(client).Members(c.Context())
	if err != nil {
		return err
	}
	for _, node := range moves[0].To {
		if !slices.Contains(members.All, node) {
			return fmt.Errorf("there is no node %d; `troupe cluster status` lists the nodes", node)
		}
	}
	if loss != "" {
		cli.PrintWarnings(c.ErrOrStderr(), []string{loss + ", and needs --accept-loss"})
	}
	if o.AsJSON {
		return cli.PrintJSON(c.OutOrStdout(), struct {
			Plan []plannedMove `json:"plan"`
		}{moves})
	}
	for _, m := range moves {
		fmt.Fprintln(c.OutOrStdout(), "would move", m)
	}
	return nil
}

// start begins the moves, or cancels those without a target.
func (o *partitionMove) start(ctx context.Context, client *kgo.Client, moves []plannedMove) error {
	var req kadm.AlterPartitionAssignmentsReq
	for _, m := range moves {
		if len(m.To) == 0 {
			req.CancelAssign(m.Topic, m.Partition)
		} else {
			req.Assign(m.Topic, m.Partition, m.To)
		}
	}
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(o.Timeout.Milliseconds()))
	answers, err := admin.AlterPartitionAssignments(ctx, req)
	if err != nil {
		return fmt.Errorf("moving partitions: %w", err)
	}
	var accepted []plannedMove
	for _, m := range moves {
		if a := answers[m.Topic][m.Partition]; a.Err != nil {
			err = errors.Join(err, fmt.Errorf("%s:%d: %w", m.Topic, m.Partition, kafkaclient.SayWhy(a.Err, a.ErrMessage)))
		} else {
			accepted = append(accepted, m)
		}
	}
	if err != nil {
		return partlyMoved(err, accepted)
	}
	return nil
}

// partlyMoved adds to an error the moves that the cluster has accepted.
func partlyMoved(err error, accepted []plannedMove) error {
	all := []error{err}
	for _, m := range accepted {
		if len(m.To) == 0 {
			all = append(all, fmt.Errorf("cancelled nevertheless: the move of %s:%d", m.Topic, m.Partition))
		} else {
			all = append(all, fmt.Errorf("started nevertheless: the move of %s", m))
		}
	}
	return errors.Join(all...)
}

func sayMoved(o *cli.Operator, out io.Writer, partitions []clusterview.Partition, nodes []int32) error {
	what := "moved"
	switch {
	case nodes == nil:
		what = "cancelled"
	case o.Detach:
		what = "moving"
	}
	if o.AsJSON {
		return cli.PrintJSON(out, map[string]int{what: len(partitions)})
	}
	fmt.Fprintf(out, "%s %s\n", what, wording.Counted(len(partitions), "partition"))
	return nil
}

// movesOf reports the progress of the moves of these partitions, or of all moves if partitions is nil.
func movesOf(partitions []clusterview.Partition) func(v, first *clusterview.View) cli.Step {
	return func(v, first *clusterview.View) cli.Step {
		left, copied, size := 0, int64(0), int64(0)
		for _, m := range v.Moves {
			if partitions == nil || slices.Contains(partitions, clusterview.Partition{Topic: m.Topic, Partition: m.Partition}) {
				left, copied, size = left+1, copied+m.Copied, size+m.Size
			}
		}
		if left == 0 {
			return cli.Step{Finished: true, Says: "no moves are in progress"}
		}
		return cli.Step{Done: copied, All: size, Says: fmt.Sprintf("%s in progress, %s copied", wording.Counted(left, "move"),
			cli.Portion(copied, size))}
	}
}

// arrivalOf is movesOf for partitions that must be on the given nodes in the end. If a move is cancelled or replaced
// by another one, it reports an error.
func arrivalOf(partitions []clusterview.Partition, nodes []int32) func(v, first *clusterview.View) cli.Step {
	moves := movesOf(partitions)
	patience := 4 // attempts: a node may learn of a change made through another one a little later
	return func(v, first *clusterview.View) cli.Step {
		s := moves(v, first)
		if !s.Finished {
			return s
		}
		for _, p := range partitions {
			now, _ := v.FindPartition(p)
			if sameNodes(now.Replicas, nodes) {
				continue
			}
			if patience--; patience > 0 {
				return cli.Step{Says: s.Says}
			}
			return cli.Step{Err: fmt.Errorf("%s:%d was not moved to %s: the move was cancelled or replaced by another one; the replicas "+
				"are on %s", p.Topic, p.Partition, cli.Joined(nodes), cli.Joined(now.Replicas))}
		}
		return s
	}
}

func sameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// releaseAll lets the balancer move the partitions of arguments that choose has accepted.
func releaseAll(ctx context.Context, o *cli.Operator, out io.Writer, args []string) error {
	released := 0
	for i, arg := range args {
		topic, number, one := strings.Cut(arg, ":")
		partition := -1
		if one {
			partition, _ = strconv.Atoi(number)
		}
		done, err := o.API().Release(ctx, topic, int32(partition))
		if err != nil && i > 0 {
			return fmt.Errorf("%w\nreleased nevertheless: %s", err, strings.Join(args[:i], ", "))
		}
		if err != nil {
			return err
		}
		released += done.Released
	}
	if o.AsJSON {
		return cli.PrintJSON(out, map[string]int{"released": released})
	}
	fmt.Fprintf(out, "released %s\n", wording.Counted(released, "partition"))
	return nil
}
