package backup

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

const cleanupPolicy = "cleanup.policy"

var (
	// cleanupConfigs decide which records a topic keeps, so a restore never leaves them to defaults that it can't see.
	cleanupConfigs = []string{cleanupPolicy, RetentionTime, RetentionBytes, "delete.retention.ms", "min.compaction.lag.ms"}
	// durabilityConfigs depend on a cluster's nodes and disks, so another cluster's defaults for them don't apply.
	durabilityConfigs = []string{"min.insync.replicas", "write.caching", "unclean.leader.election.enable"}
)

// Defaults let a topic that is restored, from a backup or from a restore point, keep the configs that its original had inherited.
type Defaults struct {
	// Original has these configs, and Here the defaults of the restoring cluster, as far as they are known.
	Original, Here map[string]string
}

// InheritCleanup adds to a topic's own configs those that decide which records it keeps, unless they are known to be the same here.
func (d Defaults) InheritCleanup(own map[string]string) {
	for _, key := range cleanupConfigs {
		_, set := own[key]
		here, described := d.Here[key]
		if value, known := d.Original[key]; known && !set && (!described || here != value) {
			own[key] = value
		}
	}
}

// InheritOthers adds the other configs that differ here. check validates own, and each config that it rejects gets a note instead.
func (d Defaults) InheritOthers(own map[string]string, check func() error) (notes map[string]string, _ error) {
	notes = map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(d.Original)) {
		value := d.Original[key]
		_, set := own[key]
		known, exists := configs.Lookup(msg.TopicResource, key)
		if !exists || set || slices.Contains(cleanupConfigs, key) || slices.Contains(durabilityConfigs, key) {
			continue
		}
		here, described := d.Here[key]
		if !described && known.Default != nil {
			here = *known.Default
		}
		if here == value {
			continue
		}
		if rejection, err := setIfAccepted(own, key, value, check); err != nil {
			return nil, err
		} else if rejection != "" {
			notes[key] = describeLeftOut(key, value, rejection)
		}
	}
	return notes, nil
}

func setIfAccepted(own map[string]string, key, value string, check func() error) (rejection string, _ error) {
	own[key] = value
	err := check()
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.UnsupportedVersion) {
		delete(own, key)
		return err.Error(), nil
	}
	return "", err
}

func describeLeftOut(key, value, reason string) string {
	return fmt.Sprintf("the topic is restored without %s=%q: %s", key, value, reason)
}
