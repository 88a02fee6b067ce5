package node

import (
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/gateway/kafka"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
	"github.com/troupe/troupe/gateway/mirror/link"
	"github.com/troupe/troupe/gateway/nats/access"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/operate"
	"github.com/troupe/troupe/gateway/nats/publish"
)

// gateways serve clients and operators. Those that are atomic are nil until the node serves them.
type gateways struct {
	http       *http.Server
	broker     atomic.Pointer[broker.Broker]
	kafka      atomic.Pointer[kafka.Server]
	admin      atomic.Pointer[admin.Client] // set with broker
	consumers  atomic.Pointer[consume.Consumers]
	publishers atomic.Pointer[publish.API]
	operators  *operate.API // set with publishers
	listeners  natsListeners
	tailStarts consume.Starts
	// logins serves NATS clients that log in. published waits until what it has passed on to publishers is processed.
	logins    atomic.Pointer[access.API]
	published atomic.Pointer[func(done func())]
	// inside connects parts of this node to Kafka's protocol, in the name of HTTP clients. It is set with kafka.
	inside atomic.Pointer[inprocess.Dialer]
	// clusterLinks copies topics from other clusters.
	clusterLinks atomic.Pointer[link.Manager]
}

// imageChanged tells the open gateways of a new image.
func (g *gateways) imageChanged(changes metadata.Changes) {
	if logins := g.logins.Load(); logins != nil {
		logins.TopicsCreated(changes.Created)
	}
	if d := g.publishers.Load(); d != nil {
		d.Changed()
	}
	if c := g.consumers.Load(); c != nil {
		c.Changed()
	}
	if links := g.clusterLinks.Load(); links != nil {
		links.Changed()
	}
}

// leadershipChanged tells the open gateways of a change in a partition on the node self.
func (g *gateways) leadershipChanged(self msg.NodeID, id msg.TopicPartition, s *msg.State) {
	if d := g.publishers.Load(); d != nil {
		d.LeadershipChanged(id, s)
	}
	if c := g.consumers.Load(); c != nil {
		c.LeadershipChanged(id, s)
	} else {
		g.tailStarts.LeadershipChanged(self, id, s)
	}
	if links := g.clusterLinks.Load(); links != nil {
		links.LeadershipChanged(id)
	}
}
