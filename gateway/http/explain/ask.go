package explain

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/route"
)

// askTimeout limits how long the actors of other nodes are waited for.
const askTimeout = 10 * time.Second

// askCoordinator sends a request to the coordinator of a group or a transactional id, and waits for the answer. After an error the
// request must not be read, as it may still be answered.
func askCoordinator(c *admin.Client, kind *route.Kind, key string, q route.Request) error {
	var result error = msg.Errorf(kerr.RequestTimedOut, "the coordinator of %s did not answer within %s", key, askTimeout)
	await(c, func(g *route.Gather) {
		deliver := g.Expect()
		c.Router().Send(kind, key, q, func(err error) { deliver(func() { result = err }) })
	})
	return result
}

// askNodes sends requests to an actor of several nodes, and returns the nodes that have answered in time and without an error. The
// requests to the others must not be read.
func askNodes[Q route.Request](c *admin.Client, actor string, requests map[msg.NodeID]Q) (answered []msg.NodeID) {
	await(c, func(g *route.Gather) {
		for node, q := range requests {
			deliver := g.Expect()
			q.Slot().Done = func(err error) {
				deliver(func() {
					if err == nil {
						answered = append(answered, node)
					}
				})
			}
			if err := c.At(node, actor).Post(q); err != nil {
				q.Refuse(err)
			}
		}
	})
	slices.Sort(answered)
	return answered
}

// await waits for the answers that send expects, for askTimeout at most.
func await(c *admin.Client, send func(*route.Gather)) {
	over := make(chan struct{})
	g := route.NewGather(c.Clock, askTimeout, func(int) { close(over) })
	send(g)
	g.Seal()
	<-over
}
