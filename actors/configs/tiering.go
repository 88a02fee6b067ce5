package configs

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// RemoteStorage is the topic config that turns on tiered storage, and DeleteOnDisable the one that allows turning it off.
const (
	RemoteStorage   = "remote.storage.enable"
	DeleteOnDisable = "remote.log.delete.on.disable"
)

// sameAsTotal is the local retention that stands for the total one.
const sameAsTotal = -2

// Tiered reports whether a topic with these overrides uses tiered storage.
func Tiered(overrides map[string]string) bool {
	return strings.EqualFold(trim(overrides[RemoteStorage]), "true")
}

// applyTiering sets the fields for tiered storage.
func (r topicReader) applyTiering(c *msg.TopicConfig) {
	if !Tiered(r.layers.Own) {
		c.Tiering.DeleteOnDisable = r.read(DeleteOnDisable).yes
		return
	}
	ms, _ := r.retentions("retention.ms")
	bytes, _ := r.retentions("retention.bytes")
	c.Tiering = msg.TieringConfig{
		Enabled: true, CopyDisabled: r.read("remote.log.copy.disable").yes, LocalRetention: toDuration(ms), LocalRetentionBytes: bytes,
	}
	c.Compact = false // a node's default may have changed since CheckTiering
}

// retentions returns the local and the total value of a retention config, each -1 for no limit.
func (r topicReader) retentions(name string) (local, total int64) {
	local, total = r.read("local."+name).whole, max(r.read(name).whole, -1)
	if local == sameAsTotal {
		return total, total
	}
	return local, total
}

// CheckTiering checks the configs that a topic is to have. As in Kafka, local retention is checked only if the topic is tiered.
func CheckTiering(topic string, wasTiered bool, l Layers) error {
	r := topicReader{l, l.brokerLayers(msg.TopicResource)}
	switch tiered := Tiered(l.Own); {
	case !tiered && wasTiered && !r.read(DeleteOnDisable).yes:
		return fmt.Errorf("turning off %s deletes the records that only the object store has: set %s=true to do that, or "+
			"remote.log.copy.disable=true to keep them and stop uploading", RemoteStorage, DeleteOnDisable)
	case !tiered:
		return nil
	case msg.InternalTopic(topic) || topic == msg.SchemasTopic:
		return fmt.Errorf("%s can't be set for topic %s, which the nodes read themselves", RemoteStorage, topic)
	case DelayTarget(l.Own) != "":
		return fmt.Errorf("%s can't be set for a staging topic (%s): set it for its target", RemoteStorage, msg.DelayTargetConfig)
	case slices.Contains(r.read("cleanup.policy").list, "compact"):
		return fmt.Errorf("%s and compaction exclude each other: set cleanup.policy=delete", RemoteStorage)
	case msg.ParseConditionMode(l.Own[msg.ConditionsConfig]) == msg.KeyConditions:
		return fmt.Errorf("%s and %s=key exclude each other, since a new leader reads all keys", RemoteStorage, msg.ConditionsConfig)
	}
	return errors.Join(r.checkLocalRetention("retention.bytes"), r.checkLocalRetention("retention.ms"))
}

func (r topicReader) checkLocalRetention(name string) error {
	switch local, total := r.retentions(name); {
	case total >= 0 && (local < 0 || local > total):
		return fmt.Errorf("invalid local.%s: got %d, want -2, or from 0 to %s (%d)", name, local, name, total)
	case local != total && r.read("remote.log.copy.disable").yes:
		return fmt.Errorf("invalid local.%s with remote.log.copy.disable=true: got %d, want -2 or %s (%d)", name, local, name, total)
	}
	return nil
}
