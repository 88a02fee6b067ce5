package kafka

import "github.com/twmb/franz-go/pkg/kerr"

// countProduced counts valid batches for their client, once. It precedes the append, since a client with acks=0 may be gone by then.
func (p *produceRequest) countProduced(a *producedBatch) {
	if a.isCounted {
		return
	}
	a.isCounted = true
	for _, b := range a.Batches {
		p.call.Produced(a.partition, int(b.Count()))
	}
}

// countRejected counts the errors of the response for their topics.
func (p *produceRequest) countRejected() {
	for i := range p.resp.Topics {
		t := &p.resp.Topics[i]
		for j := range t.Partitions {
			code := t.Partitions[j].ErrorCode
			if code == 0 {
				continue
			}
			name := t.Topic
			if topic, byID := p.server.Image().TopicByID(t.TopicID); byID {
				name = topic.Name
			}
			p.server.Activity.Rejected(name, 1, kerr.ErrorForCode(code))
		}
	}
}
