package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// dropUnusableTiering lets a cluster without an object store restore a tiered topic, unless the user has asked for tiering.
func (r *restoring) dropUnusableTiering(ctx context.Context, topic map[string]string) error {
	if !configs.Tiered(topic) || configs.Tiered(r.Configs) {
		return nil
	}
	reason, err := kafkaclient.WhyNoTiering(ctx, r.cluster, r.Name, r.ReplicationFactor)
	if err != nil {
		return fmt.Errorf("topic %s: %w", r.Name, err)
	}
	if reason != "" {
		fmt.Fprintf(r.Says, "the topic is restored without tiered storage, so all of it must fit on the disks: %s\n", reason)
		delete(topic, configs.RemoteStorage)
	}
	return nil
}

// tierStaging makes the staging topic upload as the restored one would, so that a backup may be larger than the disks.
func (r *restoring) tierStaging(staging, topic map[string]string) {
	if t := configs.Topic(configs.Layers{Own: topic}).Tiering; !t.Enabled || t.CopyDisabled {
		return
	}
	r.tiered = true
	for _, key := range []string{configs.RemoteStorage, "local.retention.ms", "local.retention.bytes", "segment.bytes", "segment.ms",
		"message.id.window.count", "message.id.window.ms"} {
		if value, set := topic[key]; set {
			staging[key] = value
		}
	}
}

// A write is retried for about ten seconds, or for ten minutes while uploads may make room on a full disk.
const writeRetries, fullDiskRetries = 40, 2400

func (r *restoring) retriesAfter(err error) int {
	if r.tiered && errors.Is(err, kerr.KafkaStorageError) {
		return fullDiskRetries
	}
	return writeRetries
}
