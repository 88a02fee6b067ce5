package perf

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/ops/perf"
)

// perfRun is one call of perf.
type perfRun struct {
	cli.Remote
	topic                 perf.TopicOptions
	load                  perf.Load
	rate, producers       int
	recordSize, batchSize string
	acks                  string
	latency, throughput   bool // what is measured
	batchBytes            int
}

func Command(s cli.Shell) *cobra.Command {
	var p perfRun
	c := &cobra.Command{
		Use:   "perf [latency|throughput]",
		Short: "Measure the latency and the throughput of a cluster",
		Long: "perf measures any cluster that speaks Kafka's protocol: first the end-to-end latency at a fixed rate, from the intended\n" +
			"send time, and then the throughput at full speed. An argument selects one of the two. The throughput load saturates the\n" +
			"cluster, and can write gigabytes in seconds.\n\n" +
			"perf creates a topic with a random name, and deletes it afterwards, also after Ctrl-C and errors. It warns if the client\n" +
			"was the limit, and fails if a record has failed or is missing. Progress goes to standard error.",
		Example: "  troupe perf\n" +
			"  troupe perf latency --rate 5000 --duration 1m\n" +
			"  troupe perf throughput --record-size 1KiB --batch-size 512KiB --json",
		ValidArgs: []string{"latency", "throughput"},
		Args:      cli.Arguments(cobra.MaximumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := p.check(c, args); err != nil {
			return err
		}
		return p.run(c)
	}
	s.RemoteFlags(c, &p.Remote)
	f := c.Flags()
	f.DurationVar(&p.load.Duration, "duration", 10*time.Second, "measured time of each measurement")
	f.DurationVar(&p.load.WarmUp, "warm-up", 2*time.Second, "time for which each load runs before it is measured")
	f.StringVar(&p.recordSize, "record-size", "100", "`SIZE` of a record's value, such as 100 or 1KiB")
	f.StringVar(&p.acks, "acks", "all", "all, with idempotent producers, or 1")
	f.IntVar(&p.load.Consumers, "consumers", 1, "number of consumers, each of which reads all records")
	f.IntVar(&p.rate, "rate", 1000, "latency: records per second")
	f.IntVar(&p.producers, "producers", 4, "throughput: producers for each leader, each with five requests in flight")
	f.StringVar(&p.batchSize, "batch-size", "16KiB", "throughput: `SIZE` of the batch that a request has for each partition")
	f.Int32Var(&p.topic.Partitions, "partitions", 6, "number of partitions of the topic")
	f.Int16Var(&p.topic.ReplicationFactor, "replication-factor", 0, "number of replicas (default: 3, or the number of brokers if less)")
	f.Var(configflag.Assignments{Values: &p.topic.Configs}, "set", "a topic config, `KEY=VALUE`"+configflag.UnitsHelp)
	f.StringVar(&p.topic.Prefix, "topic-prefix", "troupe-perf-", "`TEXT` with which the topic's name begins")
	return c
}

func (p *perfRun) run(c *cobra.Command) error {
	cl, err := p.Connect(c.Context())
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, stop := untilSignal(c.Context())
	defer stop()
	topic, err := perf.CreateTopic(ctx, cl, p.topic)
	if err != nil {
		return err
	}
	p.load.Client, p.load.Topic = cl, topic.Name
	report := p.newReport(topic)
	fmt.Fprintf(c.ErrOrStderr(), "created topic %s\n", topic.Name)
	err = p.measure(ctx, c.ErrOrStderr(), &report)
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted before the measurement was complete")
	}
	left := topic.Delete(ctx)
	if left == nil {
		fmt.Fprintf(c.ErrOrStderr(), "deleted topic %s\n", topic.Name)
	}
	if err = errors.Join(err, left); err != nil {
		report.Error = err.Error()
	}
	if p.AsJSON {
		return errors.Join(err, cli.PrintJSON(c.OutOrStdout(), report))
	}
	return errors.Join(err, report.print(c.OutOrStdout()))
}

// untilSignal lets the process survive a first signal, a closed terminal and a closed pipe, so that it can delete its topic.
func untilSignal(ctx context.Context) (_ context.Context, stop func()) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, restore := signal.NotifyContext(ctx, signals...)
	context.AfterFunc(ctx, restore) // a second signal ends the process
	pipe := make(chan os.Signal, 1)
	signal.Notify(pipe, syscall.SIGPIPE)
	return ctx, func() {
		restore()
		signal.Stop(pipe)
	}
}

// measure does the latency first, as the cluster may still be writing for a while after the throughput.
func (p *perfRun) measure(ctx context.Context, out io.Writer, report *perfReport) error {
	if p.latency {
		err := p.showing(out, "latency", func(l perf.Load) (err error) {
			report.Latency, err = perf.Latency{Load: l, Rate: p.rate}.Run(ctx)
			return err
		})
		if err != nil || !p.throughput {
			return err
		}
	}
	return p.showing(out, "throughput", func(l perf.Load) (err error) {
		report.Throughput, err = perf.Throughput{Load: l, BatchSize: p.batchBytes, Producers: p.producers}.Run(ctx)
		return err
	})
}

// showing runs a measurement, and shows its progress.
func (p *perfRun) showing(out io.Writer, name string, run func(perf.Load) error) error {
	fmt.Fprintf(out, "measuring %s for %s\n", name, p.load.Duration)
	var latest atomic.Pointer[cli.Step]
	latest.Store(&cli.Step{Says: "starting"})
	load := p.load
	load.Progress = func(now perf.Progress) { latest.Store(new(perfStep(now, load.Duration))) }
	var err error
	var finished atomic.Bool
	go func() {
		defer finished.Store(true)
		err = run(load)
	}()
	// The measurement ends by itself after a signal, and has to be awaited. So this wait can't fail.
	_ = cli.Progress(context.Background(), out, func(context.Context) (cli.Step, error) {
		now := *latest.Load()
		now.Finished = finished.Load()
		return now, nil
	})
	if err != nil {
		return fmt.Errorf("measuring %s: %w", name, err)
	}
	return nil
}

// perfStep fits into a line of 80 columns together with the bar.
func perfStep(now perf.Progress, duration time.Duration) cli.Step {
	s := cli.Step{Done: now.Elapsed.Milliseconds(), All: duration.Milliseconds(), Says: "warm-up"}
	if now.Elapsed > 0 {
		s.Says = fmt.Sprintf("%.0f s", now.Elapsed.Seconds())
	}
	s.Says += fmt.Sprintf(": %s records/s", withCommas(now.RecordsPerSecond))
	if now.Latency.Count > 0 {
		s.Says += fmt.Sprintf(", ack p99 %s ms", threeDigits(now.Latency.P99))
	}
	return s
}
