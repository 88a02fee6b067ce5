package brokersim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// churn runs administrators that create and delete topics of the same name through the nodes' Kafka API, without
// coordination. From time to time they request a producer id. The answers are checked (check_names.go,
// check_producer_ids.go).
type churn struct {
	*clients
	pause time.Duration // the mean time between two requests of an administrator
}

const (
	churners   = 3
	churnPause = 2 * time.Second
	// churnTimeout is the timeout in their requests. After churnPatience they try another node.
	churnTimeout  = 3 * time.Second
	churnPatience = 5 * time.Second
	// These versions return a topic's id.
	createVersion = 7
	deleteVersion = 6
	initVersion   = 5
)

// Churn starts administrators that create and delete topics until Check.
func (c *Cluster) Churn() {
	for id := range churners {
		churn{c.clients, churnPause}.later(id)
	}
}

func (a churn) later(id int) {
	a.in(time.Duration(a.random.ExpFloat64()*float64(a.pause)), func() {
		if !a.quiet {
			a.ask(id)
		}
	})
}

// ask sends one request of an administrator, and schedules the next one when it is over.
func (a churn) ask(id int) {
	line, err := a.cluster.asker(a.cluster.nodes[a.random.IntN(len(a.cluster.nodes))], "admin")
	if err != nil {
		a.later(id)
		return
	}
	over := false
	once := func(take func(kmsg.Response)) func(kmsg.Response) {
		return func(r kmsg.Response) {
			if !over {
				over = true
				take(r)
				line.wire.close()
				a.later(id)
			}
		}
	}
	var heard func(kmsg.Response)
	if a.random.IntN(4) == 0 {
		q := kmsg.NewPtrInitProducerIDRequest()
		q.Version, heard = initVersion, once(a.identified)
		line.ask(q, heard)
	} else {
		c := a.cluster.checks.names.call(id, a.random.IntN(2) == 0)
		heard = once(func(r kmsg.Response) { a.heard(c, r) })
		line.ask(c.request(), heard)
	}
	a.in(churnPatience, func() { heard(nil) })
}

// identified records the producer id, if the answer has one.
func (a churn) identified(r kmsg.Response) {
	if got, is := r.(*kmsg.InitProducerIDResponse); is && got.ErrorCode == 0 {
		a.cluster.checks.producerIDs.gave(got.ProducerID)
	}
}

// request returns the call as a Kafka request.
func (c *call) request() kmsg.Request {
	if c.create {
		q := kmsg.NewPtrCreateTopicsRequest()
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = c.name, 1, -1
		q.Version, q.TimeoutMillis, q.Topics = createVersion, int32(churnTimeout.Milliseconds()), []kmsg.CreateTopicsRequestTopic{t}
		return q
	}
	q := kmsg.NewPtrDeleteTopicsRequest()
	t := kmsg.NewDeleteTopicsRequestTopic()
	t.Topic = &c.name
	q.Version, q.TimeoutMillis, q.Topics = deleteVersion, int32(churnTimeout.Milliseconds()), []kmsg.DeleteTopicsRequestTopic{t}
	return q
}

// heard handles the answer to a call. r is nil if there was none.
func (a churn) heard(c *call, r kmsg.Response) {
	code, id := kerr.RequestTimedOut.Code, msg.TopicID{}
	switch r := r.(type) {
	case *kmsg.CreateTopicsResponse:
		code, id = r.Topics[0].ErrorCode, r.Topics[0].TopicID
	case *kmsg.DeleteTopicsResponse:
		code, id = r.Topics[0].ErrorCode, r.Topics[0].TopicID
	}
	a.cluster.checks.names.answered(c, kerr.TypedErrorForCode(code), id)
}
