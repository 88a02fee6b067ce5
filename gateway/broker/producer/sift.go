package producer

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/validate"
)

// sift goes on after the leader has rejected several records together, of which some may be valid. Those that break a rule of the topic
// get their error here, and the others are sent again. If there is none, as for a batch that is too large, they are sent in two halves.
func (l *lane) sift(rejected []int) {
	image := l.o.Image()
	topic, exists := image.TopicByID(l.at.Topic)
	if !exists {
		l.proceed()
		return
	}
	config := l.o.Configs.Topic(image, topic)
	if config.StoredBatches { // an import accepts no record, and halves would end in an attempt for each
		l.proceed()
		return
	}
	if !validate.NeedsSchemas(config) || l.o.Schemas == nil {
		l.siftBy(rejected, config, nil)
		return
	}
	go func() {
		known := l.o.Schemas
		if known.Refresh() != nil { // a valid record may have a schema that only the leader knows
			known = nil
		}
		l.siftBy(rejected, config, known)
	}()
}

func (l *lane) siftBy(rejected []int, config *msg.TopicConfig, known validate.Schemas) {
	var kept []int
	now := l.o.Clock.Now()
	if !l.whileRunning(func() {
		for _, index := range rejected {
			r := l.record(index)
			bad := cmp.Or(validate.CheckRecord(&r, config, now), validate.CheckKey(r.Key, l.at.Partition, config.Placement))
			if bad == nil {
				bad = validate.CheckSchema(&r, l.topic, config, known)
			}
			if bad != nil {
				l.outcomes[index].Err = produce.Rejection(l.topic, l.at.Partition, bad)
			} else {
				kept = append(kept, index)
			}
		}
		l.setError(kept, errNotSent)
	}) {
		return
	}
	if half := len(kept) / 2; len(kept) == len(rejected) && half > 0 {
		l.batches = slices.Insert(l.batches, 0, kept[:half], kept[half:])
	} else if len(kept) > 0 {
		l.batches = slices.Insert(l.batches, 0, kept)
	}
	l.proceed()
}
