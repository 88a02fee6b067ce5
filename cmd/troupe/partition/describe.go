package partition

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/cmd/troupe/txn"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// partitionView is a partition in the output of partition describe.
type partitionView struct {
	Topic     string        `json:"topic"`
	Partition int32         `json:"partition"`
	Leader    int32         `json:"leader"`
	Epoch     int32         `json:"epoch"`
	Start     int64         `json:"start"`          // -1 if not known
	End       int64         `json:"high_watermark"` // -1 if not known
	Replicas  []replicaView `json:"replicas"`
	Moving    string        `json:"moving,omitempty"`
	// HeldBackBy is the oldest open transaction. Consumers of committed records can't read beyond its first offset.
	HeldBackBy *txn.Open `json:"held_back_by,omitempty"`
}

// replicaView describes one replica. Lag is -1 if it is not known.
type replicaView struct {
	Node  int32  `json:"node"`
	Role  string `json:"role"`
	Sync  bool   `json:"in_sync"`
	Lag   int64  `json:"lag"`
	Bytes int64  `json:"bytes"`
	Why   string `json:"why,omitempty"`
}

func describeCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{
		Use:   "describe TOPIC[:PARTITION]…",
		Short: "Show the leader of partitions, and which replicas lag and why",
		Long: "Shows for each replica whether it is the leader, a follower or a learner, whether it is in the ISR, how many records it\n" +
			"lags behind, and why.\n" +
			"The lag comes from the partition's leader, through the HTTP listener of any node (--operator). If that can't be\n" +
			"reached, the lag is not shown.\n" +
			"If a transaction is open in the partition, and blocks read_committed consumers, it is shown, too.",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteTopics(&o.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		client, err := o.Connect(c.Context())
		if err != nil {
			return err
		}
		defer client.Close()
		all, err := describe(c.Context(), &o, client, args)
		if err != nil {
			return err
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), all)
		}
		for _, p := range all {
			if err := p.print(c.OutOrStdout()); err != nil {
				return err
			}
		}
		return nil
	}
	s.OperatorFlags(c, &o)
	return c
}

func describe(ctx context.Context, o *cli.Operator, client *kgo.Client, args []string) ([]partitionView, error) {
	partitions, err := clusterview.Choose(ctx, o.AsCluster(client), args)
	if err != nil {
		return nil, err
	}
	v, err := clusterview.FetchPartial(ctx, o, client)
	if err != nil {
		return nil, err
	}
	all := []partitionView{}
	for _, p := range partitions {
		metadata, found := v.FindPartition(p)
		if !found {
			return nil, fmt.Errorf("partition %s:%d was deleted", p.Topic, p.Partition)
		}
		all = append(all, describePartition(v, p, metadata))
	}
	if o.ChooseListener(ctx) == nil { // the requests share its result
		addLeaderReports(ctx, v, o.API(), o.Timeout, all)
	}
	addTransactions(ctx, o, client, v, all)
	return all, nil
}

// responds reports whether a node has just responded, so that a further request to it is worth the wait.
func responds(v *clusterview.View, node int32) bool {
	n := v.Node(node)
	return n != nil && strings.HasPrefix(n.State, overview.Alive)
}

// isSilent reports whether a node has not responded, although the cluster has not fenced it yet.
func isSilent(v *clusterview.View, node int32) bool {
	n := v.Node(node)
	return n != nil && strings.HasPrefix(n.State, overview.Silent)
}

// detailRequests is how many partitions are described at a time.
const detailRequests = 16

// addLeaderReports adds what the leaders report. A leader that lets one request time out gets no more.
func addLeaderReports(ctx context.Context, v *clusterview.View, api adminapi.Client, timeout time.Duration, all []partitionView) {
	var requests sync.WaitGroup
	var silent sync.Map
	slots := make(chan struct{}, detailRequests)
	for i, p := range all {
		slots <- struct{}{}
		requests.Go(func() {
			defer func() { <-slots }()
			if _, skip := silent.Load(p.Leader); skip || !responds(v, p.Leader) {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			if detail, err := api.Partition(ctx, p.Topic, p.Partition); err == nil {
				all[i].add(detail)
			} else if ctx.Err() != nil {
				silent.Store(p.Leader, true)
			}
		})
	}
	requests.Wait()
}

// addTransactions adds the transactions that hold back readers. What the nodes don't report soon is left out.
func addTransactions(ctx context.Context, o *cli.Operator, client *kgo.Client, v *clusterview.View, all []partitionView) {
	ctx, cancel := context.WithTimeout(ctx, min(overview.LeaderTimeout, o.Timeout/2))
	defer cancel()
	var led []clusterview.Partition
	for _, p := range all {
		if responds(v, p.Leader) {
			led = append(led, clusterview.Partition{Topic: p.Topic, Partition: p.Partition})
		}
	}
	if len(led) == 0 {
		return
	}
	open, _ := txn.ListOpen(ctx, client, led)
	for i := range all {
		if transactions := open[clusterview.Partition{Topic: all[i].Topic, Partition: all[i].Partition}]; len(transactions) > 0 {
			all[i].HeldBackBy = &transactions[0]
		}
	}
}

// describePartition returns what is known about a partition from Kafka's protocol.
func describePartition(v *clusterview.View, p clusterview.Partition, metadata kmsg.MetadataResponseTopicPartition) partitionView {
	one := partitionView{Topic: p.Topic, Partition: p.Partition, Leader: metadata.Leader, Epoch: metadata.LeaderEpoch, Start: -1, End: -1,
		Replicas: []replicaView{}}
	var adding, removing []int32
	for _, m := range v.Moves {
		if m.Topic == p.Topic && m.Partition == p.Partition {
			adding, removing = m.Adding, m.Removing
			one.Moving = fmt.Sprintf("from %s to %s, copied %s", cli.OrDash(cli.Joined(removing)), cli.OrDash(cli.Joined(adding)),
				cli.Portion(m.Copied, m.Size))
		}
	}
	for _, node := range metadata.Replicas {
		r := replicaView{Node: node, Role: "follower", Sync: slices.Contains(metadata.ISR, node), Lag: -1, Bytes: -1}
		if size, known := v.Sizes[overview.Replica{Topic: p.Topic, Partition: p.Partition, Node: node}]; known {
			r.Bytes = size
		}
		if node == metadata.Leader {
			r.Role = "leader"
		}
		switch {
		case slices.Contains(metadata.OfflineReplicas, node):
			r.Why = "its node is not heard"
		case isSilent(v, node):
			r.Why = "its node does not respond"
		case slices.Contains(adding, node):
			r.Why = "is being added"
		case slices.Contains(removing, node):
			r.Why = "is being removed"
		case metadata.Leader < 0:
			r.Why = "nobody leads: no majority of the replicas is there, or an election is under way"
		}
		one.Replicas = append(one.Replicas, r)
	}
	return one
}

// add adds what the partition's leader reports.
func (p *partitionView) add(detail adminapi.Partition) {
	p.Start, p.End = detail.LogStart, detail.HighWatermark
	for i := range p.Replicas {
		r := &p.Replicas[i]
		at := slices.IndexFunc(detail.Replicas, func(d adminapi.Replica) bool { return d.Node == r.Node })
		if at < 0 {
			continue
		}
		d := detail.Replicas[at]
		r.Lag = d.Lag
		if !d.Voter && r.Role != "leader" {
			r.Role = "learner"
		}
		if r.Why == "" {
			r.Why = whyItLags(*r, d)
		}
	}
}

// longUnheard is the longest silence of a healthy replica.
const longUnheard = time.Second

// whyItLags explains why a replica is not in sync.
func whyItLags(r replicaView, d adminapi.Replica) string {
	switch {
	case r.Sync || r.Role == "leader":
		return ""
	case d.HeardMillis > longUnheard.Milliseconds():
		return fmt.Sprintf("not heard for %s", (time.Duration(d.HeardMillis) * time.Millisecond).Round(100*time.Millisecond))
	case d.Doing == "snapshot":
		return "is sent the leader's files, as the entries that it lacks are gone"
	case d.Doing == "probing":
		return "the leader looks for where their logs part"
	case d.Doing == "paused":
		return "takes no more for now: its disk or link is slower than what is written"
	}
	return "catches up"
}

func (p partitionView) print(w io.Writer) error {
	leader := "no leader"
	if p.Leader >= 0 {
		leader = fmt.Sprintf("leader %d in epoch %d", p.Leader, p.Epoch)
	}
	fmt.Fprintf(w, "%s:%d, %s", p.Topic, p.Partition, leader)
	if p.Start >= 0 {
		fmt.Fprintf(w, ", offsets %d to %d", p.Start, p.End)
	}
	fmt.Fprintln(w)
	if p.Moving != "" {
		fmt.Fprintf(w, "  moving %s\n", p.Moving)
	}
	if t := p.HeldBackBy; t != nil {
		fmt.Fprintf(w, "  consumers of committed records stop at offset %d: %s\n", t.FirstOffset,
			cli.Printable(t.Explain(p.Topic, p.Partition), ""))
	}
	rows := [][]string{strings.Fields("NODE ROLE IN-SYNC LAG BYTES WHY")}
	for _, r := range p.Replicas {
		sync, lag := "no", "-"
		if r.Sync {
			sync = "yes"
		}
		if r.Lag >= 0 {
			lag = fmt.Sprint(r.Lag)
		}
		rows = append(rows, []string{fmt.Sprint(r.Node), r.Role, sync, lag, cli.BytesOrDash(r.Bytes), cli.OrDash(r.Why)})
	}
	return cli.Table(w, rows)
}
