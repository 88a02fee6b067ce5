package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

// validateOnly serves a request with model.ValidateTag, whose value is batch. It never appends.
func (p *produceRequest) validateOnly(req *kmsg.ProduceRequest, batch []byte) {
	if len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 {
		req.Topics[0].Partitions[0].Records = batch
	}
	p.validate(req)
	p.appends = nil
	p.resp.UnknownTags.Set(model.ValidateTag, nil)
	p.answer()
}
