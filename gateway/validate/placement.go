package validate

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

// sampledKeys is how many records of a batch are looked at for a warning. Another partitioner misplaces at least half of all keys.
const sampledKeys = 8

// placementOf returns the rule for a topic's keys. A staging topic has that of its target, if its records keep their partitions there.
func placementOf(image *metadata.Image, t *metadata.Topic, stages bool) msg.KeyPlacement {
	if stages {
		target, err := DelayTarget(image, t.Name)
		if err != nil || len(target.Partitions) != len(t.Partitions) {
			return msg.KeyPlacement{}
		}
		t = target
	}
	checks, rejects := configs.MisplacedKeys(image.Overrides(msg.TopicResource, t.Name))
	if !checks || len(t.Partitions) == 1 {
		return msg.KeyPlacement{}
	}
	return msg.KeyPlacement{Partitions: len(t.Partitions), Rejects: rejects}
}

// CheckKey refuses a record whose key belongs in another partition, if the topic rejects those.
func CheckKey(key []byte, partition int32, rule msg.KeyPlacement) *Refusal {
	return refuseViolation(rules.CheckKey(key, partition, rule))
}

// FindMisplaced reports whether an admitted batch has a key that belongs in another partition, and refuses it as CheckKey does.
func (q *Request) FindMisplaced(b record.Batch, partition int32, rule msg.KeyPlacement) (found bool, bad *Refusal) {
	defer func() { q.finishBatch(bad) }()
	index := int32(0)
	for r, err := range b.RecordsWithin(q.reserveScratch) {
		switch {
		case err != nil && rule.Rejects:
			return false, RefuseError(err)
		case err != nil || !rule.Rejects && index == sampledKeys:
			return false, nil
		case model.Misplaced(r.Key, partition, rule.Partitions):
			if bad = CheckKey(r.Key, partition, rule); bad != nil {
				bad.Records = []RefusedRecord{{index, bad.Message}}
			}
			return true, bad
		}
		index++
	}
	return false, nil
}
