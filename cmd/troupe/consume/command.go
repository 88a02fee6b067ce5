package consume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// consuming holds the flags of consume.
type consuming struct {
	cli.Remote
	from          string
	last          int64 // 0: start at from
	partitions    []int32
	count         int64 // 0: no limit
	untilEnd      bool
	follow        bool
	readCommitted bool
	endsAtOpen    bool // a bounded read does not wait for open transactions
	group         string
	format        string
	null          string
	schemas       *schemaDecoding
}

func Command(s cli.Shell) *cobra.Command {
	q := consuming{schemas: &schemaDecoding{}}
	c := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print records",
		Long: "consume prints the records of a topic, starting at --from, and then waits for new ones until it is interrupted.\n" +
			"With --until-end, --last or --count it exits earlier. With --group it reads as a member of that consumer group, from the\n" +
			"group's committed offsets, and commits what it has printed. Without --group it commits nothing. On Linux, it commits a\n" +
			"record in a pipe only when the reader has taken it.\n\n" +
			"It prints only committed records, and waits for open transactions. It exits with 1 if it is interrupted before the end\n" +
			"that --until-end, --last or --count has set, and if records were deleted before it or its group had read them.\n\n" +
			FormatHelp,
		Example: "  troupe consume orders --until-end\n" +
			"  troupe consume orders --last 10\n" +
			"  troupe consume orders --decode --readable --json\n" +
			"  troupe consume orders --group billing --until-end\n" +
			"  troupe consume orders --from 15m --format '%T %k %v\\n'\n" +
			"  troupe consume orders --from end --partition 0 --count 1 --json",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteTopics(&q.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return q.run(ctx, c, args[0])
	}
	s.RemoteFlags(c, &q.Remote)
	f := c.Flags()
	f.StringVar(&q.from, "from", "start", "the `POSITION` to start at: start, end, an offset, -N for N offsets before the end of each "+
		"partition, a time as 2006-01-02T15:04:05Z, or a duration ago such as 15m")
	f.Int64Var(&q.last, "last", 0, "print the `N` newest records of the topic and exit; with --follow, continue with new ones")
	f.Int32SliceVarP(&q.partitions, "partition", "p", nil, "only these partitions, `N,…`")
	f.Int64VarP(&q.count, "count", "n", 0, "exit after `N` records")
	f.BoolVar(&q.untilEnd, "until-end", false, "exit at the current end of the log")
	f.BoolVar(&q.follow, "follow", true, "at the end of the log, wait for new records")
	f.BoolVar(&q.readCommitted, "read-committed", true,
		"=false also prints the records of open and aborted transactions; =true makes --until-end and --last stop before an open "+
			"transaction, instead of waiting for it")
	f.StringVarP(&q.group, "group", "g", "",
		"read as a member of this `GROUP`; --from then applies if the group has no offsets in the topic, and is start or end")
	f.StringVar(&q.format, "format", `%v\n`, "how to print a record")
	f.StringVar(&q.null, "null", "", "what to print for a null key or value")
	q.schemas.addFlags(c, &q.Remote)
	c.MarkFlagsMutuallyExclusive("last", "from")
	c.MarkFlagsMutuallyExclusive("last", "group")
	c.MarkFlagsMutuallyExclusive("partition", "group")
	c.MarkFlagsMutuallyExclusive("json", "format")
	return c
}

func (q *consuming) run(ctx context.Context, c *cobra.Command, topic string) error {
	from, err := q.resolveRange(c)
	if err != nil {
		return err
	}
	format, err := q.resolveFormat(c)
	if err != nil {
		return err
	}
	if err := q.resolveIsolation(c); err != nil {
		return err
	}
	if err := q.schemas.connect(c); err != nil {
		return err
	}
	defer q.schemas.close()
	cl, err := q.Open(ctx, client.WithUncommittedReads())
	if err != nil {
		return err
	}
	defer cl.Close()
	r := reading{topic: topic, limit: q.count, prepare: q.schemas.printer(ctx, c.ErrOrStderr(), format, q.AsJSON),
		out: newPrompt(c.OutOrStdout(), bulkWrite)}
	if q.group != "" {
		r.out.size = atomicWrite // also, a rebalance waits until a slow reader has taken what is buffered
		r.out.pipe, r.out.count = watchPipe(c.OutOrStdout()), q.count
		// A member that is killed by a closed pipe keeps its partitions until its session times out.
		pipe := make(chan os.Signal, 1)
		signal.Notify(pipe, syscall.SIGPIPE)
		defer signal.Stop(pipe)
	}
	stopWatching := q.watchTransactions(ctx, &r, c.ErrOrStderr())
	err = q.readAvailable(ctx, cl, &r, from, c.ErrOrStderr())
	stopWatching()
	if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
		err = q.interruption(&r)
	}
	if flushed := r.out.Flush(); errors.Is(flushed, syscall.EPIPE) {
		return &cli.ExitError{Code: cli.ExitBrokenPipe}
	} else if err == nil {
		err = flushed
	}
	return cli.WithoutLeader(topic, err)
}

// interruption returns an error if a signal has ended a read that has an end of its own.
func (q *consuming) interruption(r *reading) error {
	if r.hasEnough() || !q.untilEnd && q.count == 0 {
		return nil
	}
	return fmt.Errorf("interrupted after %s of %s, so the output is incomplete", wording.Counted(r.printed.Load(), "record"), r.topic)
}

// resolveFormat validates the flags that say how to print a record.
func (q *consuming) resolveFormat(c *cobra.Command) (recordFormat, error) {
	q.AsJSON = q.AsJSON || q.format == "json" // as in rpk
	switch {
	case q.AsJSON && c.Flags().Changed("null"):
		return nil, cli.Misusef("--null has no effect with --json, which prints null")
	case q.AsJSON:
		return jsonLine, nil
	case q.group != "" && !strings.Contains(strings.ReplaceAll(q.format, "%%", ""), "%"):
		return nil, cli.Misusef("--format %s prints nothing of a record, and --group would commit it; add a verb such as %%v, or skip "+
			"records with `troupe group reset`", q.format)
	}
	format, err := ParseFormat(q.format, q.null)
	if err != nil {
		return nil, cli.Misusef("--format %s: %w", q.format, err)
	}
	if err := CheckForeignFormat(q.format); err != nil {
		fmt.Fprintf(c.ErrOrStderr(), "warning: --format %s: %v\n", cli.Printable(q.format, ""), err)
	}
	return format, nil
}

// resolveIsolation applies the isolation.level of --client-config, unless the flag is given.
func (q *consuming) resolveIsolation(c *cobra.Command) error {
	if c.Flags().Changed("read-committed") {
		q.endsAtOpen = q.readCommitted
		return nil
	}
	a, err := q.Access()
	if err != nil {
		return err
	}
	if q.readCommitted, err = a.Records.ReadsCommitted(); err != nil {
		return cli.Misusef("%s: %w", q.Config, err)
	}
	return nil
}

// resolveRange validates the flags that say what to read, returns the start, and sets untilEnd if any flag implies it.
func (q *consuming) resolveRange(c *cobra.Command) (consumeStart, error) {
	if slices.Contains([]string{"range", "roundrobin", "sticky", "cooperative-sticky"}, q.Bootstrap) {
		return consumeStart{}, cli.Misusef("-b %s: -b is --bootstrap, as in kcat, not rpk's --balancer; the assignor can't be chosen",
			q.Bootstrap)
	}
	if c.Flags().Changed("last") && q.last < 1 {
		return consumeStart{}, cli.Misusef("invalid --last: got %d, want 1 or more", q.last)
	}
	if c.Flags().Changed("count") && q.count < 1 {
		return consumeStart{}, cli.Misusef("invalid --count: got %d, want 1 or more; leave it out for no limit", q.count)
	}
	if c.Flags().Changed("follow") && q.follow && q.untilEnd {
		return consumeStart{}, cli.Misusef("--follow and --until-end can't be combined; give only one of them")
	}
	q.untilEnd = q.untilEnd || !q.follow || q.last > 0 && !c.Flags().Changed("follow")
	from, err := parseConsumeStart(q.from, time.Now())
	if err != nil {
		return from, cli.Misusef("--from %s: %w", q.from, err)
	}
	if q.group != "" && (from.Offset != nil || from.Time != nil || from.beforeEnd > 0) {
		return from, cli.Misusef("--from %s: with --group only start and end are allowed; change the group's committed offsets with "+
			"`troupe group reset`", q.from)
	}
	return from, nil
}

// read prints the records of the chosen partitions.
func (q *consuming) read(ctx context.Context, cl client.Client, r *reading, from consumeStart, notes io.Writer) error {
	if q.group != "" {
		return q.runInGroup(ctx, cl, r, from, notes)
	}
	return q.runAlone(ctx, cl, r, from)
}

// runAlone prints records without joining a group.
func (q *consuming) runAlone(ctx context.Context, cl client.Client, r *reading, from consumeStart) error {
	if err := q.check(ctx, cl, r.topic, from.Position); err != nil {
		return err
	}
	start, err := from.resolve(ctx, cl, r.topic, q.partitions)
	if err != nil {
		return err
	}
	if q.last > 0 {
		tails, err := q.readTails(ctx, cl, r.topic, q.last)
		if err != nil || ctx.Err() != nil {
			return r.failure(err)
		}
		for _, m := range tails.newest(q.last) {
			if enough, err := r.print(*m); enough || err != nil {
				return err
			}
		}
		if q.untilEnd {
			return nil
		}
		start = tails.continuation()
	}
	for m, err := range cl.Consumer(r.topic, q.consumerOptions(start, q.partitions, q.untilEnd)...).Messages(ctx) {
		if errors.Is(err, context.Canceled) {
			break
		} else if err != nil {
			return r.failure(err)
		}
		if enough, err := r.print(m); enough || err != nil {
			return err
		}
	}
	return nil
}

// consumerOptions returns the options for reading the given partitions, or all if there are none.
func (q *consuming) consumerOptions(start client.Start, partitions []int32, untilEnd bool) []client.ConsumerOption {
	opts := []client.ConsumerOption{client.From(start)}
	if len(partitions) > 0 {
		opts = append(opts, client.Partitions(partitions...))
	}
	if untilEnd {
		opts = append(opts, client.UntilEnd())
	}
	if q.readCommitted {
		opts = append(opts, client.ReadCommitted())
	}
	if q.endsAtOpen {
		opts = append(opts, client.EndAtOpenTransactions())
	}
	return opts
}

// check returns an error if the topic, the partitions or the offset do not exist.
func (q *consuming) check(ctx context.Context, cl client.Client, topic string, from position.Position) error {
	t, err := cli.FindTopic(ctx, cl, topic)
	if err != nil {
		return err
	}
	for _, p := range q.partitions {
		if err := kafkaclient.CheckPartition(topic, len(t.Partitions), p); err != nil {
			return err
		}
	}
	if from.Offset == nil {
		return nil
	}
	starts, err := clientinternal.Offsets(ctx, cl, topic, q.partitions, client.Earliest())
	if err != nil {
		return err
	}
	ends, err := clientinternal.Offsets(ctx, cl, topic, q.partitions, client.Latest())
	if err != nil {
		return err
	}
	var outside error
	for _, p := range t.Partitions {
		if len(q.partitions) > 0 && !slices.Contains(q.partitions, p.Partition) {
			continue
		}
		start, end := starts[p.Partition], ends[p.Partition]
		if *from.Offset >= start && *from.Offset <= end {
			return nil // one partition with this offset is enough; the others start at their nearest offset
		}
		outside = fmt.Errorf("partition %d of %s starts at offset %d and ends at %d; there is no offset %d", p.Partition, topic, start, end,
			*from.Offset)
	}
	return outside
}

// reading prints records until --count is reached.
type reading struct {
	topic string
	limit int64 // 0 if there is none
	// prepare returns what prints a record, or nil if it is skipped. The result is valid until the next call.
	prepare func(*client.Message) (recordFormat, error)
	out     *prompt

	mu      sync.Mutex     // held while a record is printed
	current client.Message // saves an allocation for each record
	printed atomic.Int64
}

// print prints a record, and reports whether it was the last one.
func (r *reading) print(m client.Message) (enough bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hasEnough() {
		return true, nil
	}
	r.current = m
	format, err := r.prepare(&r.current)
	if format == nil {
		return false, err
	}
	err = r.out.write(&r.current, format)
	r.printed.Add(1)
	return r.hasEnough(), err
}

func (r *reading) hasEnough() bool { return r.limit > 0 && r.printed.Load() == r.limit }

func (r *reading) failure(err error) error {
	if errors.Is(err, client.ErrUnknownTopic) || errors.Is(err, kerr.UnknownTopicID) {
		return fmt.Errorf("topic %s was deleted while it was being read", r.topic)
	}
	return err
}
