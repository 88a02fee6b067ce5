package group

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// View is a group in the output of group describe.
type View struct {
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

func describeCommand(s cli.Shell) *cobra.Command {
	var r cli.Operator
	var watch time.Duration
	c := &cobra.Command{
		Use:   "describe [GROUP…]",
		Short: "Show groups with their members, assigned partitions and lag",
		Long: "Shows each partition of the topics that a group reads or has committed offsets in: the committed offset, the end of the\n" +
			"log, the lag in records, and the member that the partition is assigned to. Without a committed offset, the lag counts\n" +
			"from the start of the log. For a streams group it also shows the tasks of each member, and topics that are missing.\n" +
			"Without names it shows all groups. If some can't be described, it shows the others, and exits with 1.\n\n" +
			"For a share group it shows the start offset, before which all records are finished, and what the lag consists of: records\n" +
			"that are WAITING for a worker, LOCKED by one, RETRYING after a backoff, BLOCKED by an earlier one with their key, or DYING\n" +
			"until their dead letter is written. DEAD and DROPPED count those that were ever given up, with and without a dead letter.\n" +
			"These counts come from the HTTP listener of any node (--operator).",
		Args: cli.Arguments(cobra.ArbitraryArgs),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&r.Remote)
	c.RunE = func(c *cobra.Command, names []string) error {
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		cl, err := r.Connect(ctx)
		if err != nil {
			return err
		}
		defer cl.Close()
		for {
			err := describeGroups(ctx, &r, cl, c.OutOrStdout(), c.ErrOrStderr(), names)
			if watch == 0 || err != nil && ctx.Err() == nil {
				return err
			}
			if !clock.Sleep(ctx, clock.System(), watch) {
				return nil
			}
		}
	}
	s.OperatorFlags(c, &r)
	c.Flags().DurationVar(&watch, "watch", 0, "repeat every `DURATION`, until interrupted")
	c.Flags().Lookup("watch").NoOptDefVal = "2s"
	return c
}

// describeGroups prints the groups that can be described, and returns the errors of the others. No names mean all groups.
func describeGroups(ctx context.Context, r *cli.Operator, cl *kgo.Client, out, warnings io.Writer, names []string) (missing error) {
	named := len(names) > 0
	if !named {
		var listed []listedGroup
		listed, missing = listGroups(ctx, &r.Remote, cl)
		for _, g := range listed {
			names = append(names, g.Group)
		}
	}
	found, _ := cli.Retried(ctx, r.Timeout, func() (Views, error) {
		found := DescribeAll(ctx, cl, names)
		return found, found.failover()
	})
	all := []*View{}
	for _, name := range names {
		if v, err := found.Views[name], found.Failed[name]; v != nil {
			all = append(all, v)
		} else if _, deleted := errors.AsType[Missing](err); named || !deleted {
			missing = errors.Join(missing, err)
		}
	}
	if len(all) == 0 && missing != nil {
		return missing
	}
	completeViews(ctx, r, cl, found.Views, warnings)
	if r.AsJSON {
		return errors.Join(cli.PrintJSON(out, all), missing)
	}
	if len(all) == 0 {
		fmt.Fprintln(warnings, "there are no groups, or none that you have permission to see")
	}
	for _, v := range all {
		if err := v.Print(out); err != nil {
			return err
		}
	}
	return missing
}

// completeViews adds the states of share groups' records, and notes the groups whose topics may be hidden.
func completeViews(ctx context.Context, r *cli.Operator, cl *kgo.Client, views map[string]*View, warnings io.Writer) {
	hides := sync.OnceValue(func() bool { return kafkaclient.HidesTopic(ctx, kadm.NewClient(cl), rand.Text()) })
	api := sync.OnceValue(func() adminapi.Client {
		if err := r.ChooseListener(ctx); err != nil { // the requests would all repeat that, at the same time
			return func(context.Context, string, string, any, any) error { return err }
		}
		return r.API()
	})
	notes := make([]strings.Builder, len(views))
	var requests errgroup.Group
	requests.SetLimit(concurrentGroups)
	for i, name := range cli.SortedKeys(views) {
		v := views[name]
		v.unseen = len(v.Partitions) == 0 && hides()
		if v.Type == overview.ShareType {
			requests.Go(func() error { v.AddQueue(ctx, api(), &notes[i]); return nil })
		}
	}
	_ = requests.Wait() // failures are in the notes
	for i := range notes {
		fmt.Fprint(warnings, notes[i].String())
	}
}

// addPartitions adds the partitions that have a committed offset or are assigned to a member, sorted.
func (v *View) addPartitions(committed kadm.OffsetResponses) {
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

// Topics returns those of the partitions, which must be sorted.
func (v *View) Topics() (all []string) {
	for _, p := range v.Partitions {
		all = append(all, p.Topic)
	}
	return slices.Compact(all)
}

func (v *View) sortPartitions() {
	slices.SortFunc(v.Partitions, func(a, b groupPartition) int {
		if a.Topic != b.Topic {
			return slices.Compare([]byte(a.Topic), []byte(b.Topic))
		}
		return int(a.Partition - b.Partition)
	})
}

// measure adds the other partitions of the group's topics, which its next consumer reads too, the end of each log and the lag.
func (v *View) measure(ranges logRanges) {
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
func (v *View) totalLag() (lag int64) {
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

func (v *View) Print(out io.Writer) error {
	if v.Type == overview.ShareType {
		return v.printShares(out)
	}
	var lost int64
	for _, p := range v.Partitions {
		lost += p.Lost
	}
	fmt.Fprintf(out, "%s: %s, %s, %s, lag %s, coordinated by node %d%s\n", cli.Printable(v.Group, ""), v.Type, v.State,
		wording.Counted(len(v.Members), "member"), cli.Known(v.totalLag()), v.Coordinator, explain.LossClause(lost))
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
		rows = append(rows, []string{p.Topic, fmt.Sprint(p.Partition), cli.Known(p.Committed), cli.Known(p.End), cli.Known(p.Lag), member,
			hosts[p.Member]})
	}
	if len(v.Partitions) == 0 {
		return v.printTasks(out)
	}
	return cmp.Or(cli.Table(out, rows), v.printTasks(out))
}
