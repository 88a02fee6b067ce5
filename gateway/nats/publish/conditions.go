package publish

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

// noteConditions looks for conditions among a message's own headers. They stay with the record until the leader's node reads them.
func (p *parsedMessage) noteConditions(headers []record.Header) error {
	if !msg.HasCondition(headers) {
		return nil
	}
	if p.conditional = true; p.batch {
		return msg.Errorf(kerr.InvalidRequest, "publishing to %s: record batches have conditions in their records, and the header %s: %s",
			p.message.Subject, protocol.Batch, protocol.ConditionalBatch)
	}
	return nil
}

// checkConditions returns why a conditional message can't take the route.
func (r *route) checkConditions(api *API, p *parsedMessage) error {
	if !p.conditional {
		return nil
	}
	return produce.CheckConditional(r.topic, r.named >= 0 || !p.batch && p.record.Key != nil)
}
