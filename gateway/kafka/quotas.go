package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/kafka/conn"
	"github.com/troupe/troupe/gateway/quota"
)

// maxFetchPause keeps a consumer's pause below its request timeout. One that comes back too early gets no records, and pauses again.
const maxFetchPause = 10 * time.Second

// lowProducerRate is the quota that drains Linux's largest default socket buffers, 32 MiB and the sender's 4 MiB, just within librdkafka's
// request timeout of 60 s.
const lowProducerRate = 640 << 10

// meter charges calls to the quotas of their clients.
type meter struct{ *quota.Quotas }

// Pause implements conn.Meter. As in Kafka, a fetch is charged the size of its records, and every call the time that it took, except
// for a produce with acks=0.
func (m meter) Pause(c *conn.Call, a conn.Answer, took time.Duration) time.Duration {
	client, pause := c.Client(), time.Duration(0)
	if fetched, ok := a.(*fetchAnswer); ok {
		pause = min(m.Charge(client, quota.Consumed, float64(fetched.bytes)), maxFetchPause)
	}
	if req, ok := c.Request.(*kmsg.ProduceRequest); ok && req.Acks == 0 {
		return 0
	}
	return max(pause, m.Charge(client, quota.Processing, 100*took.Seconds()))
}

// HasLowQuota implements conn.Meter.
func (m meter) HasLowQuota(c *auth.Client) bool { return m.IsBelow(c, quota.Produced, lowProducerRate) }

// chargeProduce charges the size of a Produce request when it arrives. If that waited for the response, all requests that are pipelined
// behind it would get in first, and the client would then have one long pause for all of them.
func (s *Server) chargeProduce(c *conn.Call) {
	if s.Quotas.Active() {
		c.Throttle(s.Quotas.Charge(c.Client(), quota.Produced, float64(c.Size())))
	}
}

// chargeMutations charges a client for the partitions that the elements of a request create or delete (KIP-599). If its quota
// is used up, it takes the remaining elements out of the request, and refuse adds them to the answer. It returns false if
// nothing remains, and the call is answered. Clients that send a version before strictSince don't know the error: for them
// everything is done, and they pause.
func chargeMutations[T any, P kmsg.Response](s *Server, c *conn.Call, strictSince int16, list *[]T, count func(*T) int,
	refuse func(P, *T, *string)) bool {
	if !s.Quotas.Active() || len(*list) == 0 {
		return true
	}
	client := c.Client()
	if c.Version < strictSince {
		for i := range *list {
			c.Throttle(s.Quotas.Charge(client, quota.Mutations, float64(count(&(*list)[i]))))
		}
		return true
	}
	refused := withhold(list, func(element *T) bool {
		pause := s.Quotas.Reserve(client, quota.Mutations, float64(count(element)))
		c.Throttle(pause)
		return pause == 0
	})
	if len(refused) == 0 {
		return true
	}
	text := "The throttling quota has been exceeded: controller_mutation_rate. Try again later."
	return amend(&asker{s, c, client}, len(*list) > 0, func(resp P) {
		for i := range refused {
			c.Failed(kerr.ThrottlingQuotaExceeded.Code)
			refuse(resp, &refused[i], &text)
		}
	})
}

func (s *Server) chargeNewTopics(c *conn.Call, req *kmsg.CreateTopicsRequest) bool {
	count := func(t *kmsg.CreateTopicsRequestTopic) int {
		if t.NumPartitions > 0 {
			return int(t.NumPartitions)
		}
		return max(len(t.ReplicaAssignment), 1)
	}
	return req.ValidateOnly || chargeMutations(s, c, 6, &req.Topics, count,
		func(resp *kmsg.CreateTopicsResponse, t *kmsg.CreateTopicsRequestTopic, text *string) {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic, out.NumPartitions, out.ReplicationFactor = t.Topic, -1, -1
			out.ErrorCode, out.ErrorMessage = kerr.ThrottlingQuotaExceeded.Code, text
			resp.Topics = append(resp.Topics, out)
		})
}

func (s *Server) chargeNewPartitions(c *conn.Call, req *kmsg.CreatePartitionsRequest) bool {
	image := s.Image()
	count := func(t *kmsg.CreatePartitionsRequestTopic) int { return broker.AddedPartitions(image, t.Topic, t.Count) }
	return req.ValidateOnly || chargeMutations(s, c, 3, &req.Topics, count,
		func(resp *kmsg.CreatePartitionsResponse, t *kmsg.CreatePartitionsRequestTopic, text *string) {
			out := kmsg.NewCreatePartitionsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, kerr.ThrottlingQuotaExceeded.Code, text
			resp.Topics = append(resp.Topics, out)
		})
}

func (s *Server) chargeDeletedTopics(c *conn.Call, req *kmsg.DeleteTopicsRequest) bool {
	image := s.Image()
	partitions := func(name string, id msg.TopicID) int {
		topic, ok := image.Topic(name)
		if !ok {
			topic, ok = image.TopicByID(id)
		}
		if !ok {
			return 0
		}
		return len(topic.Partitions)
	}
	refuse := func(resp *kmsg.DeleteTopicsResponse, name *string, id msg.TopicID, text *string) {
		out := kmsg.NewDeleteTopicsResponseTopic()
		out.Topic, out.TopicID, out.ErrorCode, out.ErrorMessage = name, id, kerr.ThrottlingQuotaExceeded.Code, text
		resp.Topics = append(resp.Topics, out)
	}
	return chargeMutations(s, c, 5, &req.TopicNames, func(name *string) int { return partitions(*name, msg.TopicID{}) },
		func(resp *kmsg.DeleteTopicsResponse, name *string, text *string) {
			refuse(resp, name, msg.TopicID{}, text)
		}) &&
		chargeMutations(s, c, 5, &req.Topics,
			func(t *kmsg.DeleteTopicsRequestTopic) int { return partitions(orEmpty(t.Topic), t.TopicID) },
			func(resp *kmsg.DeleteTopicsResponse, t *kmsg.DeleteTopicsRequestTopic, text *string) {
				refuse(resp, t.Topic, t.TopicID, text)
			})
}
