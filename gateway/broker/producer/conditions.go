package producer

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/produce"
)

// checkConditional returns why a request with conditions can't be sent as one batch. Otherwise records that depend on the condition of
// another one might be appended without it. groups has the records by partition. The caller holds mu.
func (r *Publication) checkConditional(topic *metadata.Topic, groups map[int32][]int) error {
	if !r.conditional {
		return nil
	}
	for i := range r.records {
		one := &r.records[i]
		if err := r.outcomes[i].Err; err != nil {
			return err
		}
		if err := produce.CheckConditional(topic, one.Key != nil || one.Partition != model.AnyPartition); err != nil {
			return err
		}
	}
	for _, group := range groups {
		switch {
		case len(groups) > 1:
			return msg.Errorf(kerr.InvalidRequest, "publishing to %s: got records for %d partitions in a request with a condition, want "+
				"one; nothing was appended, send a request for each", r.topic, len(groups))
		case len(r.split(group)) > 1:
			return msg.Errorf(kerr.MessageTooLarge, "publishing to %s: the records of a request with a condition may take %d KiB "+
				"together; nothing was appended", r.topic, maxBatchBytes>>10)
		}
	}
	return nil
}
