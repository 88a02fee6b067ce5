//go:build e2e

package migration

import (
	"testing"

	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/process"
)

// sources start the clusters to move from, and return their address.
var sources = map[string]func(*testing.T) string{"Troupe": startTroupe, "Kafka": startKafka}

func startTroupe(t *testing.T) string {
	return process.Start(t, process.Args("--set", "log.cleaner.backoff.ms=50", "--set", "transaction.state.log.num.partitions=4",
		"--set", "offsets.topic.num.partitions=4")).Bootstrap
}

func startKafka(t *testing.T) string {
	return kafka.Start(t, `log.cleaner.backoff.ms=50
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.share.min.heartbeat.interval.ms=500
group.share.heartbeat.interval.ms=500
`)
}
