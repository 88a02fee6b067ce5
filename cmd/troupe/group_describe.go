package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// groupView is a group in the output of group describe.
type groupView struct {
	Group       string           `json:"group"`
	Type        string           `json:"type"`
	State       string           `json:"state"`
	Protocol    string           `json:"protocol,omitempty"`
	Coordinator int32            `json:"coordinator"`
	Members     []groupMember    `json:"members"`
	Partitions  []groupPartition `json:"partitions"`
	// MissingTopics are those of a streams group's topology that don't exist.
	MissingTopics []string `json:"missing_topics,omitempty"`
	// Queue is set for a share group, if an HTTP listener has responded.
	Queue *explain.Queue `json:"queue,omitempty"`
	// unseen is set if Partitions is empty, and ACLs may be the reason.
	unseen bool
}

// groupPartition is a partition of a topic that is assigned to a member, or in which the group has a committed offset.
// Committed, End and Lag are -1 if they are not known. In a share group, Committed is the start offset.
type groupPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"`
	Member    string `json:"member,omitempty"`
	// Lost counts the offsets that were deleted before a group that is not a share group had committed them.
	Lost int64 `json:"lost,omitempty"`
}

func (s shell) groupDescribe() *cobra.Command {
	var r operator
	var watch time.Duration
	c := &cobra.Command{
		Use:   "describe GROUP…",
		Short: "Show groups with their members, assigned partitions and lag",
		Long: "Shows each partition of the topics that a group reads or has committed offsets in: the committed offset, the end of the\n" +
			"log, the lag in records, and the member that the partition is assigned to. Without a committed offset, the lag counts\n" +
			"from the start of the log. For a streams group it also shows the tasks of each member, and topics that are missing.\n\n" +
			"For a share group it shows the start offset, before which all records are finished, and what the lag consists of: records\n" +
			"that are WAITING for a worker, LOCKED by one, RETRYING after a backoff, BLOCKED by an earlier one with their key, or DYING\n" +
			"until their dead letter is written. DEAD and DROPPED count those that were ever given up, with and without a dead letter.\n" +
			"These counts come from the HTTP listener of any node (--operator).",
		Args: arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = completeGroups(&r.remote)
	c.RunE = func(c *cobra.Command, names []string) error {
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		cl, err := r.connect(ctx)
		if err != nil {
			return err
		}
		defer cl.Close()
		for {
			if err := r.describeGroups(ctx, cl, c.OutOrStdout(), c.ErrOrStderr(), names); err != nil || watch == 0 {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(watch):
			}
		}
	}
	s.operatorFlags(c, &r)
	c.Flags().DurationVar(&watch, "watch", 0, "repeat every `DURATION`, until interrupted")
	c.Flags().Lookup("watch").NoOptDefVal = "2s"
	return c
}

func (r *operator) describeGroups(ctx context.Context, cl *kgo.Client, out, warnings io.Writer, names []string) error {
	all := []*groupView{}
	for _, name := range names {
		v, err := retried(ctx, r.timeout, func() (*groupView, error) { return viewGroup(ctx, cl, name) })
		if v == nil {
			return err
		}
		if v.Type == overview.ShareType {
			r.addQueue(ctx, v, warnings)
		}
		v.unseen = len(v.Partitions) == 0 && kafkaclient.HidesTopic(ctx, kadm.NewClient(cl), rand.Text())
		all = append(all, v)
	}
	if r.asJSON {
		return printJSON(out, all)
	}
	for _, v := range all {
		if err := v.print(out); err != nil {
			return err
		}
	}
	return nil
}

// viewGroup collects a group's members, its committed offsets and its lag. If only some leaders fail to respond, it returns both the
// group and an error.
func viewGroup(ctx context.Context, cl *kgo.Client, name string) (*groupView, error) {
	admin := kadm.NewClient(cl)
	v, err := membership(ctx, cl, name)
	if err != nil {
		return nil, err
	}
	if v.Type == overview.ShareType {
		return v.addShares(ctx, admin)
	}
	committed, err := admin.FetchOffsets(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("requesting the committed offsets of group %s: %w", name, err)
	}
	losses, err := kafkaclient.Losses(ctx, cl, name)
	if err != nil {
		return nil, fmt.Errorf("requesting the losses of group %s: %w", name, err)
	}
	v.addPartitions(committed)
	ranges, err := listLogRanges(ctx, admin, v.topics())
	if lacksRight(err) { // a member may read topics that the user may not describe
		var visible kadm.TopicDetails
		if visible, err = admin.ListTopicsWithInternal(ctx); err == nil {
			ranges, err = listLogRanges(ctx, admin, slices.DeleteFunc(v.topics(), func(topic string) bool { return !visible.Has(topic) }))
		}
	}
	if err != nil && !ofParts(err) {
		return nil, fmt.Errorf("requesting the start and end offsets of the logs that group %s reads: %w", v.Group, err)
	}
	v.measure(ranges)
	for i := range v.Partitions {
		p := &v.Partitions[i]
		p.Lost = losses[p.Topic][p.Partition].Total(p.Committed, overview.OffsetIn(ranges.starts, p.Topic, p.Partition))
	}
	return v, err
}

// addPartitions adds the partitions that have a committed offset or are assigned to a member, sorted.
func (v *groupView) addPartitions(committed kadm.OffsetResponses) {
	type place struct {
		topic     string
		partition int32
	}
	at := map[place]groupPartition{}
	committed.Each(func(o kadm.OffsetResponse) {
		at[place{o.Topic, o.Partition}] = groupPartition{Topic: o.Topic, Partition: o.Partition, Committed: o.At, End: -1, Lag: -1}
	})
	for _, m := range v.Members {
		for topic, partitions := range m.owned {
			for _, n := range partitions {
				p, ok := at[place{topic, n}]
				if !ok {
					p = groupPartition{Topic: topic, Partition: n, Committed: -1, End: -1, Lag: -1}
				}
				p.Member = m.ID
				at[place{topic, n}] = p
			}
		}
	}
	for _, p := range at {
		v.Partitions = append(v.Partitions, p)
	}
	v.sortPartitions()
}

// topics returns those of the partitions, which must be sorted.
func (v *groupView) topics() (all []string) {
	for _, p := range v.Partitions {
		all = append(all, p.Topic)
	}
	return slices.Compact(all)
}

func (v *groupView) sortPartitions() {
	slices.SortFunc(v.Partitions, func(a, b groupPartition) int {
		if a.Topic != b.Topic {
			return slices.Compare([]byte(a.Topic), []byte(b.Topic))
		}
		return int(a.Partition - b.Partition)
	})
}

// measure adds the other partitions of the group's topics, which its next consumer reads too, the end of each log and the lag.
func (v *groupView) measure(ranges logRanges) {
	var listed kadm.TopicsSet
	for _, p := range v.Partitions {
		listed.Add(p.Topic, p.Partition)
	}
	for topic := range listed {
		for n := range ranges.topics[topic].Partitions {
			if !listed.Lookup(topic, n) {
				v.Partitions = append(v.Partitions, groupPartition{Topic: topic, Partition: n, Committed: -1, End: -1, Lag: -1})
			}
		}
	}
	v.sortPartitions()
	for i := range v.Partitions {
		p := &v.Partitions[i]
		// An offset is not known if the topic was deleted, or has no leader now.
		start := overview.OffsetIn(ranges.starts, p.Topic, p.Partition)
		if p.End = overview.OffsetIn(ranges.ends, p.Topic, p.Partition); start >= 0 && p.End >= 0 {
			p.Lag = msg.Lag(p.Committed, start, p.End)
		}
	}
}

// totalLag returns the lag in all partitions, or -1 if that of any is not known.
func (v *groupView) totalLag() (lag int64) {
	if v.unseen {
		return -1
	}
	for _, p := range v.Partitions {
		if p.Lag < 0 {
			return -1
		}
		lag += p.Lag
	}
	return lag
}

func (v *groupView) print(out io.Writer) error {
	if v.Type == overview.ShareType {
		return v.printShares(out)
	}
	var lost int64
	for _, p := range v.Partitions {
		lost += p.Lost
	}
	fmt.Fprintf(out, "%s: %s, %s, %s, lag %s, coordinated by node %d%s\n", printable(v.Group, ""), v.Type, v.State,
		counted(int64(len(v.Members)), "member"), known(v.totalLag()), v.Coordinator, explain.LossClause(lost))
	hosts := map[string]string{}
	for _, m := range v.Members {
		hosts[m.ID] = m.Host
	}
	rows := [][]string{{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "MEMBER", "HOST"}}
	for _, p := range v.Partitions {
		member := p.Member
		if member == "" {
			member = "-"
		}
		rows = append(rows, []string{p.Topic, fmt.Sprint(p.Partition), known(p.Committed), known(p.End), known(p.Lag), member,
			hosts[p.Member]})
	}
	if len(v.Partitions) == 0 {
		return v.printTasks(out)
	}
	return cmp.Or(table(out, rows), v.printTasks(out))
}

// known formats a number, or a dash for -1, which means that it is not known.
func known(n int64) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}
