package client

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

const (
	// linkedReason is how a node's error message begins if a topic is the copy of a cluster link.
	linkedReason = "the topic is the read-only copy"
	// linkedProbeTimeout limits a probe, for which the results of later messages wait.
	linkedProbeTimeout = 10 * time.Second
	// linkedCacheTime is how long the result of a probe is used for further rejected messages.
	linkedCacheTime = time.Second
)

// linkedTopics finds out whether a topic rejects records because it is the copy of a cluster link. The node says so in its Produce
// response, but franz-go keeps only the code. So a probe asks again, with a request that has no records. Unlike a lookup of the topic's
// configs, that needs no permission that a producer lacks.
type linkedTopics struct {
	mu      sync.Mutex
	reasons map[string]string // by topic; "" if it is no copy, or if that is unknown
	expires time.Time
}

// reason returns the node's error message if the topic of a rejected record is a copy, or else "".
func (l *linkedTopics) reason(ctx context.Context, cl *kgo.Client, r *kgo.Record) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().After(l.expires) {
		l.reasons = map[string]string{}
	}
	reason, known := l.reasons[r.Topic]
	if !known {
		reason = probeLinked(ctx, cl, r.Topic, r.Partition)
		if l.reasons[r.Topic] = reason; len(l.reasons) == 1 {
			l.expires = time.Now().Add(linkedCacheTime)
		}
	}
	return reason
}

func probeLinked(ctx context.Context, cl *kgo.Client, topic string, partition int32) string {
	response := probePartition(ctx, cl, topic, partition, nil)
	if response == nil {
		return ""
	}
	if message := response.Topics[0].Partitions[0].ErrorMessage; message != nil && strings.HasPrefix(*message, linkedReason) {
		return *message
	}
	return ""
}

// probePartition sends a Produce request that appends nothing, with a batch to validate unless that is nil. It returns a response with one
// partition, or nil.
func probePartition(ctx context.Context, cl *kgo.Client, topic string, partition int32, batch []byte) *kmsg.ProduceResponse {
	ctx, cancel := context.WithTimeout(ctx, linkedProbeTimeout)
	defer cancel()
	lookup := kmsg.NewPtrMetadataRequest()
	lookup.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	found, err := cl.RequestCachedMetadata(ctx, lookup, 0)
	leader, _, _ := cl.PartitionLeader(topic, partition) // -1 with an error
	if err != nil || len(found.Topics) != 1 || leader < 0 {
		return nil
	}
	probe := kmsg.NewPtrProduceRequest()
	probe.Acks = -1
	probe.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: found.Topics[0].TopicID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: []byte{}}}}}
	if batch != nil {
		probe.UnknownTags.Set(model.ValidateTag, batch)
	}
	response, err := probe.RequestWith(ctx, cl.Broker(int(leader)))
	if err != nil || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil
	}
	return response
}
