package publish

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

// stage sends a message with a due time to the staging topic of the topic that its subject names. partition is -1 if that names none.
func (api *API) stage(topic string, partition int32, p *parsedMessage) {
	staging, err := broker.StagingTopic(api.image, topic, partition >= 0)
	switch {
	case p.batch:
		err = msg.Errorf(kerr.InvalidRequest, "publishing to %s: a due time can't apply to %s; give each record its header, and "+
			"publish the batches to the staging topic", topic, protocol.Batch)
	case err == nil && p.conditional && staging.Name != topic:
		err = msg.Errorf(kerr.InvalidRequest, "publishing to %s: %v", topic, due.ErrConditional)
	case err == nil && int(partition) >= len(staging.Partitions):
		err = msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %s: it has no partition %d", topic, partition)
	case err == nil && p.producer >= 0 && staging.Name != topic:
		err = msg.Errorf(kerr.InvalidRequest, "publishing to %s: sequence numbers count per partition, so a delayed message with %s "+
			"must name the staging topic %s", topic, protocol.Sequence, staging.Name)
	}
	if err != nil {
		api.reject(p.message, p.reply, err)
		return
	}
	subject := protocol.PublishSubject(staging.Name)
	if partition >= 0 {
		subject = protocol.LeaderSubject(staging.Name, partition)
	}
	r := api.routes[subject]
	if r == nil {
		r = &route{topic: staging, named: partition, destinations: map[int32]*destination{},
			sticky: api.o.Node % int32(len(staging.Partitions))}
		api.routes[subject] = r
	}
	api.send(r, p)
}

// markRetry appends due.RetryHeader to the headers of a consumed message with an id and a due time.
func (p *parsedMessage) markRetry(headers []record.Header) []record.Header {
	if g := &p.given; g.consumed && p.delayed && p.id != nil {
		return append(headers, record.Header{Key: due.RetryHeader, Value: fmt.Appendf(nil, "%s:%s:%s", g.topic, g.partition, g.offset)})
	}
	return headers
}

// stageReceived is stage for a message on a subject that names no leader.
func (api *API) stageReceived(p *parsedMessage) {
	if at := protocol.Parse(string(p.message.Subject)); at.Kind == protocol.Publish {
		api.stage(at.Topic, at.Partition, p)
	} else {
		api.reject(p.message, p.reply, errInvalidSubject(p))
	}
}

// redirects reports whether a message that a partition's leader has received belongs to another topic.
func (a *appender) redirects(p *parsedMessage) bool {
	return p.delayed && (p.batch || a.config.Delay.Target == "")
}
