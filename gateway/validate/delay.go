package validate

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

// A staging topic checks its records against the rules of its target. Otherwise one that the target rejects would hold up all others when
// it is due, long after its producer could have been told.

// maxStagedBytes bounds what a batch of a staging topic expands to, and the memory of its decoder. A scheduler decodes it again and again.
const maxStagedBytes = 24 << 20

// DelayTarget returns the topic to which a staging topic delivers, or why there is none.
func DelayTarget(image *metadata.Image, staging string) (*metadata.Topic, error) {
	name := configs.DelayTarget(image.Overrides(msg.TopicResource, staging))
	target, exists := image.Topic(name)
	switch overrides := image.Overrides(msg.TopicResource, name); {
	case !exists:
		return nil, fmt.Errorf("the target of the staging topic %s does not exist: create topic %s with %s=%s", staging, name,
			msg.DelaySourceConfig, staging)
	case configs.DelaySource(overrides) != staging:
		return nil, fmt.Errorf("topic %s does not accept delayed records from %s: set %s=%s on it", name, staging, msg.DelaySourceConfig,
			staging)
	case overrides[msg.StoredBatchesConfig] == "true":
		return nil, fmt.Errorf("topic %s takes no delayed records while an import or a cluster link writes to it", name)
	}
	return target, nil
}

// StagingTopic returns the topic that stages the delayed records of a topic, which may name either of the two. The result has a target,
// whose consent DelayTarget checks.
func StagingTopic(image *metadata.Image, topic string) (*metadata.Topic, error) {
	named, exists := image.Topic(topic)
	overrides := image.Overrides(msg.TopicResource, topic)
	source := configs.DelaySource(overrides)
	switch {
	case !exists:
		return nil, msg.Errorf(kerr.UnknownTopicOrPartition, "there is no topic %s, and delayed records create none", topic)
	case configs.DelayTarget(overrides) != "":
		return named, nil
	case source == "":
		return nil, msg.Errorf(kerr.PolicyViolation, "topic %s has no delayed delivery: create a staging topic with %s=%s, and name it "+
			"in %s of %s", topic, msg.DelayTargetConfig, topic, msg.DelaySourceConfig, topic)
	}
	staging, exists := image.Topic(source)
	if !exists || configs.DelayTarget(image.Overrides(msg.TopicResource, source)) != topic {
		return nil, msg.Errorf(kerr.PolicyViolation, "%s is not the staging topic of %s: create or alter it with %s=%s", source, topic,
			msg.DelayTargetConfig, topic)
	}
	return staging, nil
}

// adoptTarget adds the rules of its target to the config of a staging topic.
func (c *Configs) adoptTarget(image *metadata.Image, staging string, config *msg.TopicConfig) {
	target, err := DelayTarget(image, staging)
	if err != nil {
		config.Delay.Closed = err.Error()
		return
	}
	adopted := configs.Topic(c.node.Topic(image, target.Name))
	rules.AdoptTarget(config, &adopted)
	own := image.Overrides(msg.TopicResource, staging)
	if _, set := own["message.id.window.count"]; !set {
		config.MessageIDCount = adopted.MessageIDCount
	}
	if _, set := own["message.id.window.ms"]; !set {
		config.MessageIDTime = adopted.MessageIDTime
	}
}

var errStagedTooLarge = msg.Errorf(kerr.MessageTooLarge, "a batch of a staging topic may expand to %d MiB: send smaller ones",
	maxStagedBytes>>20)

// checkDelays checks all records of a batch for a staging topic.
func (q *Request) checkDelays(b record.Batch, config *msg.DelayConfig, now time.Time) (bad *Refusal) {
	if bad := q.checkDecompressed(); bad != nil {
		return bad
	}
	reserve := func(bytes int) error {
		if bytes > maxStagedBytes {
			return errStagedTooLarge
		}
		return q.reserveScratch(bytes)
	}
	index, size := int32(-1), 0
	defer func() { q.decompressed += size }()
	for r, err := range b.RecordsWithin(reserve) {
		index, size = index+1, size+len(r.Key)+len(r.Value)
		for _, h := range r.Headers {
			size += 2 + len(h.Key) + len(h.Value)
		}
		if err == nil && size > maxStagedBytes {
			err = errStagedTooLarge
		}
		if err != nil {
			size += maxStagedBytes // it is not known how much of the last record was decompressed
			return RefuseError(err)
		}
		if problem := refuseViolation(rules.CheckDelay(&r, config, now)); problem != nil {
			if bad == nil {
				bad = problem
			}
			if bad.Records = append(bad.Records, RefusedRecord{index, problem.Message}); len(bad.Records) == q.mayName() {
				break
			}
		}
	}
	return bad
}

// checkDue checks all records of a batch for the target of a staging topic. Admit counts what the batch expands to only if it passes.
func (q *Request) checkDue(b record.Batch, config *msg.DelayConfig, now time.Time) (bad *Refusal) {
	if b.Compression() == record.None && !rules.MayBeDue(b) {
		return nil
	}
	if bad := q.checkDecompressed(); bad != nil {
		return bad
	}
	index := int32(-1)
	for r, err := range b.RecordsWithin(q.reserveScratch) {
		index++
		if err != nil {
			bad = RefuseError(err)
			break
		}
		if problem := refuseViolation(rules.CheckDue(&r, config, now)); problem != nil {
			bad = cmp.Or(bad, problem)
			if bad.Records = append(bad.Records, RefusedRecord{index, problem.Message}); len(bad.Records) >= q.mayName() {
				break
			}
		}
	}
	if bad != nil && b.Compression() != record.None {
		q.decompressed += b.MaxUncompressedSize()
	}
	return bad
}
