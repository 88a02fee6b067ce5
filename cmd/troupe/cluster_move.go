package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

func (s shell) clusterMove() *cobra.Command {
	var o operator
	var to string
	var cancel, release bool
	c := &cobra.Command{
		Use:   "move TOPIC[:PARTITION]… --to NODE,…",
		Short: "Reassign partitions to other nodes, or cancel their moves",
		Long: "Moves partitions to the nodes of --to. The first node gets the preferred leader; with several partitions, each next one\n" +
			"begins one node later, which spreads the leaders. With leader.racks, the racks decide first.\n" +
			"A topic without a partition means all of its partitions. Old replicas are removed only when the new ones are complete.\n" +
			"The balancer leaves these partitions alone, also after --cancel, until --release.",
		Args: arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = completeTopics(&o.remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if release && (cancel || to != "") {
			return misusef("give --release without --to and --cancel")
		}
		nodes, err := moveTo(to, cancel || release)
		if err != nil {
			return err
		}
		client, err := o.connect(c.Context())
		if err != nil {
			return err
		}
		defer client.Close()
		chosen, err := choose(c.Context(), kadm.NewClient(client), args)
		if err != nil {
			return err
		}
		if release {
			return o.release(c.Context(), c.OutOrStdout(), args)
		}
		return o.move(c.Context(), client, c.OutOrStdout(), chosen, nodes)
	}
	s.operatorFlags(c, &o)
	detachFlag(c, &o.detach)
	c.Flags().StringVar(&to, "to", "", "the nodes to move to, `NODE,…`, the preferred leader first")
	c.Flags().BoolVar(&cancel, "cancel", false, "cancel the moves of these partitions instead")
	c.Flags().BoolVar(&release, "release", false, "let the balancer move these partitions again instead")
	return c
}

// moveTo parses --to and --cancel. It returns nil to cancel.
func moveTo(to string, cancel bool) ([]int32, error) {
	if cancel != (to == "") {
		return nil, misusef("give either --to NODE,… or --cancel")
	}
	var nodes []int32
	for _, text := range input.Split(to, ",") {
		id, err := nodeID(text)
		if err != nil {
			return nil, err
		}
		if slices.Contains(nodes, id) {
			return nil, misusef("--to %s: node %d is named twice", to, id)
		}
		nodes = append(nodes, id)
	}
	return nodes, nil
}

// chosen is a partition that the command's arguments select.
type chosen struct {
	topic     string
	partition int32
}

// choose resolves arguments of the form TOPIC[:PARTITION].
func choose(ctx context.Context, admin *kadm.Client, args []string) ([]chosen, error) {
	var all []chosen
	for _, arg := range args {
		name, number, one := strings.Cut(arg, ":")
		topic, err := kafkaclient.TopicNamed(ctx, admin, name)
		if err != nil {
			return nil, err
		}
		if !one {
			for _, p := range sortedPartitions(topic) {
				all = append(all, chosen{name, p.Partition})
			}
			continue
		}
		p, err := strconv.ParseInt(number, 10, 32)
		if err != nil {
			return nil, misusef("invalid partition in %q: got %q, want an integer from 0", arg, number)
		}
		if err := kafkaclient.CheckPartition(topic.Topic, len(topic.Partitions), int32(p)); err != nil {
			return nil, err
		}
		all = append(all, chosen{name, int32(p)})
	}
	return all, nil
}

func (o *operator) move(ctx context.Context, client *kgo.Client, out io.Writer, partitions []chosen, nodes []int32) error {
	var req kadm.AlterPartitionAssignmentsReq
	for i, p := range partitions {
		if nodes == nil {
			req.CancelAssign(p.topic, p.partition)
			continue
		}
		first := i % len(nodes)
		req.Assign(p.topic, p.partition, slices.Concat(nodes[first:], nodes[:first]))
	}
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(o.timeout.Milliseconds()))
	answers, err := admin.AlterPartitionAssignments(ctx, req)
	if err != nil {
		return fmt.Errorf("moving partitions: %w", err)
	}
	errs := map[string]error{}
	for _, a := range answers.Sorted() {
		if a.Err != nil {
			name := fmt.Sprintf("%s:%d", a.Topic, a.Partition)
			errs[name] = fmt.Errorf("%s: %w", name, kafkaclient.SayWhy(a.Err, a.ErrMessage))
		}
	}
	if err := eachOf(errs); err != nil {
		return err
	}
	if nodes != nil && !o.detach {
		concerns := func(w msg.Obstacle) bool { return slices.Contains(partitions, chosen{w.Topic, w.Partition}) }
		if err := o.waitWith(ctx, client, out, o.explained(ctx, concerns, arrivalOf(partitions, nodes))); err != nil {
			return err
		}
	}
	return o.sayMoved(out, partitions, nodes)
}

func (o *operator) sayMoved(out io.Writer, partitions []chosen, nodes []int32) error {
	what := "moved"
	switch {
	case nodes == nil:
		what = "cancelled"
	case o.detach:
		what = "moving"
	}
	if o.asJSON {
		return printJSON(out, map[string]int{what: len(partitions)})
	}
	fmt.Fprintf(out, "%s %s\n", what, counted(int64(len(partitions)), "partition"))
	return nil
}

// movesOf reports the progress of the moves of these partitions, or of all moves if partitions is nil.
func movesOf(partitions []chosen) func(v, first *clusterView) step {
	return func(v, first *clusterView) step {
		left, copied, size := 0, int64(0), int64(0)
		for _, m := range v.Moves {
			if partitions == nil || slices.Contains(partitions, chosen{m.Topic, m.Partition}) {
				left, copied, size = left+1, copied+m.Copied, size+m.Size
			}
		}
		if left == 0 {
			return step{finished: true, says: "no moves are in progress"}
		}
		return step{done: copied, all: size, says: fmt.Sprintf("%s in progress, %s copied", counted(int64(left), "move"),
			portion(copied, size))}
	}
}

// arrivalOf is movesOf for partitions that must be on the given nodes in the end. If a move is cancelled or replaced
// by another one, it reports an error.
func arrivalOf(partitions []chosen, nodes []int32) func(v, first *clusterView) step {
	moves := movesOf(partitions)
	patience := 4 // attempts: a node may learn of a change made through another one a little later
	return func(v, first *clusterView) step {
		s := moves(v, first)
		if !s.finished {
			return s
		}
		for _, p := range partitions {
			now, _ := v.partition(p)
			if sameNodes(now.Replicas, nodes) {
				continue
			}
			if patience--; patience > 0 {
				return step{says: s.says}
			}
			return step{err: fmt.Errorf("%s:%d was not moved to %s: the move was cancelled or replaced by another one; the replicas "+
				"are on %s", p.topic, p.partition, joined(nodes), joined(now.Replicas))}
		}
		return s
	}
}

func sameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// release lets the balancer move the partitions of arguments that choose has accepted.
func (o *operator) release(ctx context.Context, out io.Writer, args []string) error {
	released := 0
	for _, arg := range args {
		topic, number, one := strings.Cut(arg, ":")
		partition := -1
		if one {
			partition, _ = strconv.Atoi(number)
		}
		done, err := o.api().Release(ctx, topic, int32(partition))
		if err != nil {
			return err
		}
		released += done.Released
	}
	if o.asJSON {
		return printJSON(out, map[string]int{"released": released})
	}
	fmt.Fprintf(out, "released %s\n", counted(int64(released), "partition"))
	return nil
}
