package perf

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/gateway/ops/units"
)

const (
	maxPerfBatch = 32 << 20
	// maxPerfRequest is below the default of socket.request.max.bytes. Brokers close the connection of a larger request without a reason.
	maxPerfRequest = 96 << 20
	// maxPerfRequests bounds the memory of all producers.
	maxPerfRequests = 1 << 30
)

// check validates the argument and the flags, and completes p from them.
func (p *perfRun) check(c *cobra.Command, args []string) (err error) {
	if err := p.choose(c, args); err != nil {
		return err
	}
	for _, f := range []struct {
		name           string
		got, low, high int
	}{{"rate", p.rate, 1, 100_000_000}, {"producers", p.producers, 1, 1000}, {"consumers", p.load.Consumers, 0, 100},
		{"partitions", int(p.topic.Partitions), 1, 10_000}, {"replication-factor", int(p.topic.ReplicationFactor), 1, 32767}} {
		if c.Flags().Changed(f.name) && (f.got < f.low || f.got > f.high) {
			return cli.Misusef("invalid --%s: got %d, want an integer from %d to %d", f.name, f.got, f.low, f.high)
		}
	}
	for _, f := range []struct {
		name     string
		got, low time.Duration
	}{{"duration", p.load.Duration, time.Millisecond}, {"warm-up", p.load.WarmUp, 0}, {"timeout", p.Timeout, time.Second}} {
		if f.got < f.low {
			return cli.Misusef("invalid --%s: got %s, want at least %s", f.name, f.got, f.low)
		}
	}
	if p.acks != "all" && p.acks != "-1" && p.acks != "1" {
		return cli.Misusef("invalid --acks: got %q, want all or 1; without acknowledgements, no record could be checked", p.acks)
	}
	if err := configflag.Prepare(c.ErrOrStderr(), msg.TopicResource, p.topic.Configs); err != nil {
		return err
	}
	p.load.LeaderAck, p.load.Timeout, p.topic.Timeout = p.acks == "1", p.Timeout, p.Timeout
	return p.checkSizes()
}

// choose selects the measurements, and rejects the flags of the other one.
func (p *perfRun) choose(c *cobra.Command, args []string) error {
	p.latency, p.throughput = len(args) == 0 || args[0] == "latency", len(args) == 0 || args[0] == "throughput"
	switch changed := c.Flags().Changed; {
	case !p.latency && !p.throughput:
		return cli.Misusef("invalid measurement: got %q, want latency or throughput; perf creates a topic of its own", args[0])
	case !p.latency && changed("rate"):
		return cli.Misusef("--rate has no effect on the throughput, which is measured at full speed; use `troupe perf latency`")
	case !p.throughput && (changed("producers") || changed("batch-size")):
		return cli.Misusef("--producers and --batch-size have no effect on the latency, which is measured with one producer of single " +
			"records")
	}
	return nil
}

func (p *perfRun) checkSizes() (err error) {
	smallest := 1
	if p.latency {
		smallest = perf.MinRecordSize
	}
	if p.load.RecordSize, err = perfSize("record-size", p.recordSize, smallest); err != nil {
		return err
	}
	if p.batchBytes, err = perfSize("batch-size", p.batchSize, 1); err != nil {
		return err
	}
	batch := int64(max(p.batchBytes, p.load.RecordSize))
	if request := batch * int64(p.topic.Partitions); p.throughput && request > min(maxPerfRequest, maxPerfRequests/int64(p.producers)) {
		return cli.Misusef("a request with %s for each of %d partitions is too large: got %s, want at most %s, and %s for all producers; "+
			"lower --batch-size, --record-size, --partitions or --producers", cli.Sized(batch), p.topic.Partitions, cli.Sized(request),
			cli.Sized(maxPerfRequest), cli.Sized(maxPerfRequests))
	}
	return nil
}

func perfSize(flag, text string, smallest int) (int, error) {
	n, err := units.ParseBytes(text)
	if err != nil || n < int64(smallest) || n > maxPerfBatch {
		return 0, cli.Misusef("invalid --%s: got %q, want a size from %d to %dMiB, such as 100 or 16KiB", flag, text, smallest,
			maxPerfBatch>>20)
	}
	return int(n), nil
}
