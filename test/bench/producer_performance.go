package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"time"

	"github.com/troupe/troupe/test/internal/kafka"
)

// producerSummary matches the last line of ProducerPerformance. Only that one has percentiles.
var producerSummary = regexp.MustCompile(`(\d+) records sent, ([\d.]+) records/sec.* ([\d.]+) ms avg latency.* ms 99th`)

// producerPerformanceRow runs Kafka's own load generator with the producer's default settings, in a JVM like that of
// kafka-producer-perf-test.sh. As for anybody who tries it, the figures include the time in which that JVM warms up. It sends
// perSecond records for each second of the span.
func producerPerformanceRow(t *comparedTable, name string, size int, perSecond float64) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		jars, err := kafka.Jars(ctx)
		if err != nil {
			return result{}, err
		}
		records := strconv.Itoa(int(span.Seconds() * perSecond))
		cmd := exec.CommandContext(ctx, "java", "-Xmx512m", "-XX:+UseG1GC", "-Duser.language=en", "-cp", jars,
			"org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", l.contender.bootstrap, "--topic", l.topic,
			"--num-records", records, "--record-size", strconv.Itoa(size), "--throughput", "-1")
		var out []byte
		u, err := l.meter(func() (err error) {
			out, err = cmd.CombinedOutput()
			return err
		})
		if err != nil {
			return result{}, fmt.Errorf("running ProducerPerformance: %w\n%s", err, out)
		}
		summary := producerSummary.FindStringSubmatch(string(out))
		if summary == nil || summary[1] != records {
			return result{}, fmt.Errorf("ProducerPerformance did not send %s records; it said:\n%s", records, out)
		}
		rate, err := strconv.ParseFloat(summary[2], 64)
		latency, latencyErr := strconv.ParseFloat(summary[3], 64)
		measured := []figure{{"MiB/s", rate * float64(size) / (1 << 20)}, {"average latency ms", latency}}
		return result{measured, u}, errors.Join(err, latencyErr)
	}
	return row{name, partitions, brief, t, run}
}
