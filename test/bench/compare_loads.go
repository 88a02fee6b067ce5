package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// mixedLoad is one load of a comparison.
type mixedLoad struct {
	name                          string
	nodes, partitions, recordSize int
	program                       string // the SDK program that it runs, if any
	sdk                           bool   // both sides use the checkout's broker, so that only the SDK differs
	onSlowVolume                  bool
	far                           bool // its one node can be reached across farRoundTrip
	// flags, unless it is nil, returns further flags of the nodes, and writes the files that they name into dir.
	flags func(dir string) ([]string, error)
	// run returns the same figures each time. More is better if a figure's name ends in "/s", and otherwise less.
	run func(trial, context.Context) ([]figure, error)
}

func (l mixedLoad) Title() string { return l.name }

func (l mixedLoad) launch(dir, troupe string) (*trio.Cluster, error) {
	const noDelay = "group.initial.rebalance.delay.ms=0"
	if l.far {
		return trio.LaunchFar(dir, troupe, farRoundTrip, noDelay)
	}
	var flags []string
	if l.flags != nil {
		var err error
		if flags, err = l.flags(dir); err != nil {
			return new(trio.Cluster), err
		}
	}
	return trio.LaunchWith(dir, troupe, l.nodes, flags, noDelay)
}

func mixedLoads() []mixedLoad {
	return append([]mixedLoad{
		{name: "at rest", nodes: 1, partitions: 100, run: trial.rest},
		{name: "SDK", nodes: 1, partitions: 6, recordSize: 100, program: "handler", sdk: true, run: trial.handle},
		{name: "SDK, Run and publish", nodes: 1, partitions: 6, recordSize: 100, program: "handler", sdk: true, run: trial.forward},
		{name: "transactions", nodes: 1, partitions: partitions, recordSize: 100, run: trial.transactions},
		{name: "transactions, 3 nodes", nodes: 3, partitions: partitions, recordSize: 100, run: trial.transactions},
		{name: "cold reader", nodes: 1, partitions: partitions, recordSize: 1024, run: trial.readCold},
		{name: "bulk and commits", nodes: 1, partitions: 6, recordSize: 1024, run: trial.produceAndCommit},
		{name: "bulk and commits, 3 nodes", nodes: 3, partitions: 6, recordSize: 1024, run: trial.produceAndCommit},
		{name: "crowd", nodes: 1, partitions: heavyPartitions, recordSize: heavyRecord, run: trial.crowd},
		{name: "slow volume", nodes: 1, partitions: 6, recordSize: 1000, onSlowVolume: true, run: trial.saturateVolume},
	}, append(farLoads(), featureLoads()...)...)
}

// trial is one run of a mixedLoad. Its topic exists, and is empty.
type trial struct {
	load
	dir     string // has the nodes' files
	troupe  string // the nodes' binary
	handler string // the binary of the SDK program
	cluster *trio.Cluster
	scale   float64
	span    time.Duration
}

// rest measures the memory of a node without clients.
func (t trial) rest(context.Context) ([]figure, error) {
	time.Sleep(t.span / 2)
	return []figure{{"anonymous MiB", figures.AnonymousMiB(t.contender.nodes...)}}, nil
}

// handle measures the SDK program, from its start until it has handled a backlog.
func (t trial) handle(ctx context.Context) ([]figure, error) {
	records := max(50_000, int(1_000_000*t.scale)) // CPU time is counted in steps of 10 ms
	if _, err := t.produce(ctx, records); err != nil {
		return nil, err
	}
	u, err := t.runHandler(ctx, "kafka://"+t.contender.bootstrap, "Run", records)
	return []figure{{"CPU µs per record", u.cpu * 1e6 / float64(records)}, {"peak MiB", u.peakMiB}}, err
}

// forward measures the SDK program with a handler that publishes one record for each that it gets.
func (t trial) forward(ctx context.Context) ([]figure, error) {
	records := max(2000, int(1_000_000*t.scale))
	if _, err := t.produce(ctx, records); err != nil {
		return nil, err
	}
	u, err := t.runHandler(ctx, "kafka://"+t.contender.bootstrap, "Run and publish", records)
	return []figure{{"thousand records/s", float64(records) / 1000 / u.seconds}, {"CPU µs per record", u.cpu * 1e6 / float64(records)},
		{"peak MiB", u.peakMiB}}, err
}

// handlerUsage is what the SDK program took. seconds is the time that it reports.
type handlerUsage struct{ seconds, cpu, peakMiB float64 }

// runHandler runs the SDK program until it has handled so many records in one of its ways.
func (t trial) runHandler(ctx context.Context, url, way string, records int, more ...string) (u handlerUsage, _ error) {
	cmd := exec.CommandContext(ctx, t.handler, append([]string{url, t.topic, fmt.Sprint(records), way}, more...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return u, err
	}
	if err := cmd.Start(); err != nil {
		return u, err
	}
	if _, err := fmt.Fscanln(out, &u.seconds); err != nil {
		return u, fmt.Errorf("the SDK program exited before it had handled %d records: %w", records, cmd.Wait())
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	u.cpu, u.peakMiB = figures.CPUSeconds(cmd), figures.PeakMiB(cmd)
	return u, nil
}

// transactions measures four producers with ten records in each transaction.
func (t trial) transactions(ctx context.Context) ([]figure, error) {
	if _, _, err := t.transact(ctx, 1, 1, 10*time.Millisecond); err != nil { // creates the coordinators' topic
		return nil, err
	}
	return t.besideLightClient(ctx, syncAll, func() ([]figure, error) {
		commits, u, err := t.transact(ctx, 4, 10, t.span*5/6) // with its warm-up, as long as the light client
		n := float64(commits.Count)
		return []figure{{"transactions/s", n / u.wall.Seconds()}, {"broker CPU ms each", u.cpu * 1000 / n}}, err
	})
}

// readCold measures a consumer that reads the topic from the disk, again and again.
func (t trial) readCold(ctx context.Context) ([]figure, error) {
	if _, err := t.produce(ctx, int((256<<10)*t.scale)); err != nil {
		return nil, err
	}
	old := oldData{load: t.load, dir: t.dir}
	return t.besideLightClient(ctx, syncAll, func() ([]figure, error) {
		var mib float64
		u, err := t.observe(func() error {
			for begun := time.Now(); time.Since(begun) < t.span; {
				if err := old.dropCached(); err != nil {
					return err
				}
				received, err := old.consumeAll(ctx, old.all()[:partitions])
				if err != nil {
					return err
				}
				mib += float64(received) / (1 << 20)
			}
			return nil
		})
		if err == nil && u.read < mib/2 {
			err = fmt.Errorf("only %.0f of %.0f MiB were read from a disk: set -dir to a directory on one", u.read, mib)
		}
		return bulkFigures(mib, u), err
	})
}

// produceAndCommit measures bulk producers and a consumer, while two groups commit in turns, each every 5 s as consumers do by default.
// It has no light client, whose frequent small writes would hide what rare ones cost.
func (t trial) produceAndCommit(ctx context.Context) ([]figure, error) {
	const groups, interval = 2, 5 * time.Second
	var u usage
	common, err := t.engine(t.span/4, t.span, t.observe, &u)
	if err != nil {
		return nil, err
	}
	defer common.Client.Close()
	commit := func(n int64) error {
		offsets := kadm.Offsets{t.topic: {0: {Topic: t.topic, At: n, LeaderEpoch: -1}}}
		return kadm.NewClient(common.Client).CommitAllOffsets(ctx, fmt.Sprint("group-", n%groups), offsets)
	}
	for n := range int64(8 * groups) { // creates the coordinators' topic, and lets the broker take the groups for light clients
		if err := commit(n); err != nil {
			return nil, err
		}
	}
	observe := common.Observe
	common.Observe = func(measure func() error) error {
		measured := make(chan error, 1)
		go func() { measured <- observe(measure) }()
		for n := int64(1); ; n++ {
			if err := commit(n); err != nil {
				return errors.Join(err, <-measured)
			}
			select {
			case err := <-measured:
				return err
			case <-time.After(interval / groups):
			}
		}
	}
	res, err := perf.Throughput{Load: common, BatchSize: 512 << 10, Producers: 1}.Run(ctx)
	if err != nil {
		return nil, err
	}
	return bulkFigures(float64(res.Acknowledged)*float64(t.size)/(1<<20), u), nil
}

// crowd measures a crowd beside a light client.
func (t trial) crowd(ctx context.Context) (all []figure, err error) {
	producers, err := t.startCrowd(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, producers.stop()) }()
	// progress returns how much was acknowledged in one span, or in several: a response may take longer than a short one.
	progress := func(span time.Duration) (float64, error) {
		before, err := producers.acknowledgedMiB()
		after := before
		for after == before && err == nil {
			time.Sleep(span)
			after, err = producers.acknowledgedMiB()
		}
		return after - before, err
	}
	if _, err := progress(t.span / 4); err != nil {
		return nil, err
	}
	return t.besideLightClient(ctx, func() {}, func() ([]figure, error) {
		var mib float64
		u, err := t.observe(func() (err error) {
			mib, err = progress(t.span)
			return err
		})
		return bulkFigures(mib, u), err
	})
}

// saturateVolume measures producers that wait for their responses. Alone with small batches, they depend on group commit. Then they
// send large batches, beside which a light client depends on the pacer.
func (t trial) saturateVolume(ctx context.Context) ([]figure, error) {
	t.span /= 2
	saturate := func(batchSize, producers int) (mibPerSecond float64, err error) {
		var u usage
		common, err := t.engine(t.span/4, t.span*3/4, t.observe, &u)
		if err != nil {
			return 0, err
		}
		defer common.Client.Close()
		res, err := perf.Throughput{Load: common, BatchSize: batchSize, Producers: producers}.Run(ctx)
		if err != nil {
			return 0, err
		}
		return float64(res.Acknowledged) * float64(t.size) / (1 << 20) / u.wall.Seconds(), nil
	}
	alone, err := saturate(16<<10, 4)
	if err != nil {
		return nil, err
	}
	return t.besideLightClient(ctx, func() {}, func() ([]figure, error) {
		beside, err := saturate(512<<10, 1)
		return []figure{{"small batches alone, MiB/s", alone}, {"large batches, MiB/s", beside}}, err
	})
}

func bulkFigures(mib float64, u usage) []figure {
	return []figure{{"MiB/s", mib / u.wall.Seconds()}, {"broker CPU s/GiB", u.cpu / mib * 1024}}
}

// besideLightClient runs heavy, which takes t.span, and adds the latency from a light producer to its consumer on another topic.
// It calls prepare when the light client is ready, before the measured time.
func (t trial) besideLightClient(ctx context.Context, prepare func(), heavy func() ([]figure, error)) ([]figure, error) {
	light := load{contender: t.contender, topic: t.topic + "-light", size: 100}
	if err := light.create(ctx, partitions, nil); err != nil {
		return nil, err
	}
	var all []figure
	res, _, err := light.atRate(ctx, bystanderRate, t.span, func(l *perf.Latency) {
		l.WarmUp = t.span / 10
		l.Observe = func(measure func() error) (err error) {
			prepare()
			var g errgroup.Group
			g.Go(measure)
			all, err = heavy()
			return cmp.Or(err, g.Wait())
		}
	})
	if err != nil {
		return nil, err
	}
	latency := res.EndToEndFromSend
	return append(all, figure{"light client p50 ms", latency.P50}, figure{"light client p99 ms", latency.P99}), light.remove(ctx)
}
