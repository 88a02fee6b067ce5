package perf

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/perf"
)

// perfReport is the output of perf.
type perfReport struct {
	Topic             string                 `json:"topic"`
	Brokers           int                    `json:"brokers"`
	Partitions        int32                  `json:"partitions"`
	ReplicationFactor int16                  `json:"replication_factor"`
	Configs           map[string]string      `json:"configs,omitempty"`
	RecordSize        int                    `json:"record_size"`
	Acks              string                 `json:"acks"`
	Consumers         int                    `json:"consumers"`
	Rate              int                    `json:"rate,omitempty"`
	Producers         int                    `json:"producers,omitempty"`
	BatchSize         int                    `json:"batch_size,omitempty"`
	Latency           *perf.LatencyResult    `json:"latency,omitempty"`
	Throughput        *perf.ThroughputResult `json:"throughput,omitempty"`
	Error             string                 `json:"error,omitempty"`
}

func (p *perfRun) newReport(t *perf.Topic) perfReport {
	r := perfReport{Topic: t.Name, Brokers: t.Brokers, Partitions: p.topic.Partitions, ReplicationFactor: t.ReplicationFactor,
		Configs: p.topic.Configs, RecordSize: p.load.RecordSize, Acks: "all", Consumers: p.load.Consumers}
	if p.load.LeaderAck {
		r.Acks = "1"
	}
	if p.latency {
		r.Rate = p.rate
	}
	if p.throughput {
		r.Producers, r.BatchSize = p.producers, p.batchBytes
	}
	return r
}

func (r perfReport) print(w io.Writer) error {
	if r.Latency == nil && r.Throughput == nil {
		return nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %s, replication factor %d, acks=%s, records of %s, %s\n", wording.Counted(r.Brokers, "broker"),
		wording.Counted(r.Partitions, "partition"), r.ReplicationFactor, r.Acks, cli.Sized(int64(r.RecordSize)),
		wording.Counted(r.Consumers, "consumer"))
	if l := r.Latency; l != nil {
		fmt.Fprintf(&b, "\nLatency at %s records/s, from the intended send time\n", withCommas(float64(r.Rate)))
		r.printMeasured(&b, l.Result, []namedTimes{{"end to end", l.EndToEnd}, {"acknowledgement", l.Acknowledgement},
			{"client's send delay", l.SendDelay}})
	}
	if t := r.Throughput; t != nil {
		fmt.Fprintf(&b, "\nThroughput with %s for each leader, and batches of %s\n", wording.Counted(r.Producers, "producer"),
			cli.Sized(int64(r.BatchSize)))
		r.printMeasured(&b, t.Result, []namedTimes{{"acknowledgement", t.Acknowledgement}})
	}
	if r.Error != "" {
		b.WriteString("\nThe run has failed or was interrupted, so these figures may be incomplete.\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// namedTimes is a row of percentiles.
type namedTimes struct {
	name string
	perf.Summary
}

// printMeasured prints a result with the rows that are not empty, and the histogram of the first of these.
func (r perfReport) printMeasured(b *strings.Builder, m perf.Result, rows []namedTimes) {
	fmt.Fprintf(b, "  produced  %s records/s, %s/s\n", withCommas(m.RecordsPerSecond), cli.Sized(int64(m.MiBPerSecond*(1<<20))))
	missing := "none read back"
	if r.Consumers > 0 {
		fmt.Fprintf(b, "  consumed  %s records/s\n", withCommas(m.ReceivedPerSecond))
		missing = withCommas(float64(m.Missing)) + " missing"
	}
	fmt.Fprintf(b, "  records   %s in %.1f s, %s failed, %s\n", withCommas(float64(m.Acknowledged)), m.Seconds,
		withCommas(float64(m.Failed)), missing)
	fmt.Fprintf(b, "  client    %.2f of %s\n", m.ClientCores, wording.Counted(int64(runtime.GOMAXPROCS(0)), "core"))
	rows = slices.DeleteFunc(rows, func(row namedTimes) bool { return row.Count == 0 })
	if len(rows) > 0 {
		const columns = "  %-19s %7s %7s %7s %7s %7s\n"
		fmt.Fprintf(b, "\n"+columns, "ms", "p50", "p90", "p99", "p99.9", "max")
		for _, row := range rows {
			fmt.Fprintf(b, columns, row.name, threeDigits(row.P50), threeDigits(row.P90), threeDigits(row.P99), threeDigits(row.P999),
				threeDigits(row.Max))
		}
		printHistogram(b, rows[0])
	}
	for _, warning := range m.Warnings {
		fmt.Fprintf(b, "\n  warning: %s\n", cli.Printable(warning, ""))
	}
}

func printHistogram(b *strings.Builder, times namedTimes) {
	const width = 40
	var highest int64
	for _, bucket := range times.Buckets {
		highest = max(highest, bucket.Count)
	}
	fmt.Fprintf(b, "\n  %s\n", times.name)
	for _, bucket := range times.Buckets {
		bar := strings.Repeat("#", int((width*bucket.Count+highest-1)/highest)) // rounded up, so that outliers show
		fmt.Fprintf(b, "  < %5g ms  %-*s %6.2f%%\n", bucket.Below, width, bar, 100*float64(bucket.Count)/float64(times.Count))
	}
}

// threeDigits formats milliseconds with at most two decimals.
func threeDigits(ms float64) string {
	switch {
	case ms < 10:
		return fmt.Sprintf("%.2f", ms)
	case ms < 100:
		return fmt.Sprintf("%.1f", ms)
	}
	return withCommas(ms)
}

// withCommas rounds a number that is not negative, and separates its thousands.
func withCommas(n float64) string {
	text := strconv.FormatFloat(n, 'f', 0, 64)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
