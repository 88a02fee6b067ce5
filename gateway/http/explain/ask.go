package explain

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// askTimeout limits how long the actors of other nodes are waited for.
const askTimeout = 10 * time.Second

// askCoordinator sends a request to the coordinator of a group or a transactional id, and waits for the answer. topic is
// the one with the coordinators' states, and actor returns the name of the coordinator for one of its partitions.
func askCoordinator(c *admin.Client, topic *metadata.Topic, actor func(int32) string, key string, q admin.Request) error {
	number := msg.GroupPartition(key, len(topic.Partitions))
	led, _ := c.Directory.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: number})
	if led.Leader == msg.NoNode {
		return msg.Errorf(kerr.CoordinatorNotAvailable, "the coordinator of %s is being elected: try again", key)
	}
	e := newErrands(c)
	e.send(led.Leader, actor(number), q)
	errs := e.wait(askTimeout)
	if err, answered := errs[q]; answered {
		return err
	}
	return msg.Errorf(kerr.RequestTimedOut, "node %d, which coordinates %s, did not answer within %s", led.Leader, key, askTimeout)
}

// errands is a set of requests to actors on any nodes, whose answers are awaited together.
type errands struct {
	client  *admin.Client
	answers chan answered
	sent    int
}

type answered struct {
	q   admin.Request
	err error
}

func newErrands(c *admin.Client) *errands {
	return &errands{client: c, answers: make(chan answered, 16)}
}

func (e *errands) send(node msg.NodeID, actor string, q admin.Request) {
	e.sent++
	answers := e.answers
	q.Slot().Done = func(err error) { go func() { answers <- answered{q, err} }() }
	if err := e.client.At(node, actor).Post(q); err != nil {
		q.Refuse(err)
	}
}

// wait returns the requests that were answered within the given time, with their errors. The other requests must not
// be read, as they may still be answered.
func (e *errands) wait(most time.Duration) map[admin.Request]error {
	late := make(chan struct{})
	timer := e.client.Clock.AfterFunc(most, func() { close(late) })
	defer timer.Stop()
	got := map[admin.Request]error{}
	for len(got) < e.sent {
		select {
		case a := <-e.answers:
			got[a.q] = a.err
		case <-late:
			e.drain(e.sent - len(got))
			return got
		}
	}
	return got
}

// drain receives late answers, so that their goroutines end.
func (e *errands) drain(n int) {
	go func() {
		for range n {
			<-e.answers
		}
	}()
}
