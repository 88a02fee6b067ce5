package produce

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// producing holds the flags of produce.
type producing struct {
	cli.Remote
	lines
	partition     int32 // -1: chosen by key
	compression   string
	acks          string
	maxBatchBytes int32
	whole         bool // each file is one record
	conditions    conditionFlags
	due           dueTime
	json          jsonInput
	partitioner   client.Partitioner // of --client-config; nil for the default
	partitions    int                // of the topic, if it existed
}

func Command(s cli.Shell) *cobra.Command {
	p := producing{}
	c := &cobra.Command{
		Use:   "produce TOPIC [FILE…]",
		Short: "Append records: lines of standard input or of files",
		Long: "Each line is a record; lines end with a line feed, with or without a carriage return before it. A byte-order mark at\n" +
			"the beginning names UTF-8 or UTF-16, and such text is stored as UTF-8. Without one, bytes are stored unchanged. With\n" +
			"--key-separator, blank lines are skipped. --whole stores files unchanged.\n\n" +
			"With --input-format json, each line is a record as `consume --json` prints it, with its key, headers, timestamp and " +
			"schemas.\n" +
			"With --schema, values are JSON, and are encoded with a schema of the registry, as Confluent's serializers do it.\n" +
			"A topic that does not exist is created with the first record, if auto.create.topics.enable and the ACLs allow it.\n" +
			"If it is interrupted, it waits for the records that it has sent, names the last one, and exits with 1.",
		Example: "  echo hello | troupe produce orders\n" +
			"  troupe produce orders --key-separator : --header source=shell lines.txt\n" +
			"  troupe produce orders --schema latest orders.jsonl\n" +
			"  troupe consume failed --until-end --json | troupe produce orders --input-format json\n" +
			"  troupe produce pictures --whole cat.png dog.png",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = func(c *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return cli.CompleteTopics(&p.Remote)(c, args, begun)
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		p.hasNull, p.hasKey = c.Flags().Changed("null"), c.Flags().Changed("key")
		p.warnings = c.ErrOrStderr()
		return p.run(c, args[0], args[1:])
	}
	s.RemoteFlags(c, &p.Remote)
	f := c.Flags()
	f.StringVar(&p.separator, "key-separator", "", "the text between key and value in a line (default: lines have no key)")
	f.StringVarP(&p.key, "key", "k", "", "the `KEY` of every record")
	f.StringArrayVar(&p.headers, "header", nil, "a header for every record, `KEY=VALUE`; repeat for more")
	f.StringVar(&p.null, "null", "", "store keys and values that equal `TEXT` as null; '' for empty ones (default: store none as null)")
	f.Int32VarP(&p.partition, "partition", "p", -1, "the partition to append to (default: chosen by the key)")
	f.StringVarP(&p.compression, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	f.StringVar(&p.acks, "acks", "all", "acknowledgements to wait for: all (a majority of the replicas), 1 (the leader) or 0 (none)")
	f.Int32Var(&p.maxBatchBytes, "max-batch-bytes", 1_000_012, "the maximum size of a batch; larger records are rejected")
	f.BoolVar(&p.whole, "whole", false, "store each FILE as one record")
	p.schemas.AddFlags(c, &p.Remote)
	p.conditions.addFlags(c)
	p.due.addFlags(c)
	p.json.addFlags(c, &p.schemas.Access)
	c.MarkFlagsMutuallyExclusive("key", "key-separator")
	return c
}

func (p *producing) run(c *cobra.Command, topic string, files []string) error {
	opts, err := p.options()
	if err != nil {
		return err
	}
	if p.whole && len(files) == 0 {
		return cli.Misusef("--whole needs files, as in `troupe produce %s --whole FILE`", topic)
	}
	if p.whole && p.separator != "" {
		return cli.Misusef("--key-separator would have no effect, as --whole does not split files: name the key with --key")
	}
	if err := p.due.check(c); err != nil {
		return err
	}
	if err := p.lines.check(); err != nil {
		return err
	}
	if err := p.chooseFormat(c, topic); err != nil {
		return err
	}
	defer p.json.close()
	cl, err := p.Open(c.Context(), client.WithLogger(slog.New(slog.DiscardHandler))) // the command reports failures itself
	if err != nil {
		return err
	}
	defer cl.Close()
	if condition, given := p.conditions.condition(c); given {
		return p.produceIf(c, cl, condition, topic, files)
	}
	exists, err := p.checkTopic(c.Context(), cl, topic)
	if err != nil {
		return err
	}
	if !exists && p.json.keepPartition { // the default number of partitions may be too low
		return kafkaclient.NoTopic(topic)
	}
	return p.produceAll(c, cl, opts, topic, exists, files)
}

// produceAll appends the input record by record, and reports what is stored.
func (p *producing) produceAll(c *cobra.Command, cl client.Client, opts []client.PublisherOption, topic string, exists bool,
	files []string) error {
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // a second signal does not wait for the records in flight
	d := newDelivery(ctx, cl.Publisher(opts...), topic)
	defer d.cancel()
	in := c.InOrStdin()
	if len(files) == 0 { // a failure is reported without waiting for the next line
		typed := input.Interruptible(d.ctx, in)
		defer typed.Close()
		in = typed
	}
	var notCreated error
	p.lines.onPause = d.hurry
	err := p.lines.each(in, files, p.whole, int(p.maxBatchBytes), func(m *client.Message, from inputLine) error {
		m.Topic = topic
		p.due.apply(m, p.warnings)
		if !p.json.keepPartition {
			m.Partition = max(p.partition, 0)
		} else if err := kafkaclient.CheckPartition(topic, p.partitions, m.Partition); err != nil {
			return fmt.Errorf("%s: %w", from, err)
		}
		if err := d.send(m, from); err != nil || exists {
			return err
		}
		exists, notCreated = true, p.reportCreation(c, cl, topic, d.flush())
		return notCreated
	})
	if notCreated != nil {
		return notCreated
	}
	if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) { // the same signal may have ended the input
		err = d.interruption()
	}
	if !exists && err == nil { // there was no record to create it with
		return kafkaclient.NoTopic(topic)
	}
	if err := d.finish(err); err != nil {
		return err
	}
	return d.report(c, topic, p.AsJSON)
}

// chooseFormat validates the flags that say how a line becomes a record, and gets the schemas that they name.
func (p *producing) chooseFormat(c *cobra.Command, topic string) error {
	if err := p.json.check(c); err != nil {
		return err
	}
	var once sync.Once
	warn := func(reason error) {
		once.Do(func() {
			fmt.Fprintf(p.warnings, "warning: %s; further such values are not reported\n", cli.Printable(reason.Error(), ""))
		})
	}
	if p.json.chosen() {
		p.json.topic, p.json.encoder.Warn = topic, warn
		p.parseJSON = func(line []byte) (*client.Message, error) { return p.json.record(c.Context(), line) }
		return nil
	}
	if err := p.schemas.Check(c, p.hasKey || p.separator != "", p.parsed); err != nil {
		return err
	}
	return p.schemas.Load(c.Context(), topic, warn)
}

// options converts the flags into options of the publisher.
func (p *producing) options() ([]client.PublisherOption, error) {
	if !slices.Contains([]string{"none", "gzip", "snappy", "lz4", "zstd"}, p.compression) {
		return nil, cli.Misusef("--compression %s: want none, gzip, snappy, lz4 or zstd", p.compression)
	}
	opts := []client.PublisherOption{client.Compress(p.compression), client.BatchBytes(int(p.maxBatchBytes)),
		client.DeliveryTimeout(p.Timeout), client.Linger(linger)}
	switch p.acks {
	case "all", "-1":
	case "1":
		opts = append(opts, client.WithAcks(client.AcksLeader))
	case "0":
		opts = append(opts, client.WithAcks(client.AcksNone))
	default:
		return nil, cli.Misusef("--acks %s: want all, 1 or 0", p.acks)
	}
	if p.partition < -1 {
		return nil, cli.Misusef("invalid --partition: got %d, want a number from 0", p.partition)
	}
	if p.partition >= 0 || p.json.keepPartition {
		return append(opts, client.PartitionBy(client.ByPartition)), nil
	}
	a, err := p.Access()
	if err != nil {
		return nil, err
	}
	if p.partitioner, err = partitionerOf(a.Records); err != nil {
		return nil, cli.Misusef("%s: %w; choose the partition with --partition, or remove the property", p.Config, err)
	}
	if p.partitioner != nil {
		opts = append(opts, client.PartitionBy(p.partitioner))
	}
	return opts, nil
}
