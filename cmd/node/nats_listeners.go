package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

const (
	// listenersSubject is the bus subject on which nodes exchange the addresses of their listeners for NATS clients.
	listenersSubject = "troupe.news.listeners"
	// listenersRequestInterval is the least time between a node's requests for missing addresses.
	listenersRequestInterval = 200 * time.Millisecond
)

// listenersNews has the addresses of one start of a node, and requests those of others. If it is lost, the next client that needs them
// causes another request.
type listenersNews struct {
	Node        msg.NodeID      `json:"node"`
	Incarnation string          `json:"incarnation"`
	Listeners   model.Listeners `json:"listeners"`
	Wanted      []msg.NodeID    `json:"wanted,omitempty"`
}

// natsListeners is what a node knows of the listeners of all nodes, to which the Go SDK fails over. They are not in NATS's own INFO, since
// plain clients would follow it past their load balancers.
type natsListeners struct {
	mu        sync.Mutex
	known     map[msg.NodeID]listenersNews // nil until the node's own are open
	requested time.Time
}

// announceListeners begins the exchange.
func (n *Node) announceListeners(context.Context) error {
	own := listenersNews{Node: n.o.ID, Incarnation: n.member.incarnation,
		Listeners: model.Listeners{NATS: n.advertisedNATS(n.NATSAddr()), WebSocket: n.advertisedNATS(n.WebSocketAddr())}}
	l := &n.gateways.listeners
	l.mu.Lock()
	l.known = map[msg.NodeID]listenersNews{n.o.ID: own}
	l.mu.Unlock()
	err := n.deps.nats.Subscribe(listenersSubject, func(_ string, data []byte) {
		var news listenersNews
		if json.Unmarshal(data, &news) != nil || news.Node == n.o.ID {
			return
		}
		l.mu.Lock()
		l.known[news.Node] = news
		l.mu.Unlock()
		if slices.Contains(news.Wanted, n.o.ID) {
			n.publishListeners(own)
		}
	})
	if err != nil {
		return fmt.Errorf("subscribing to the listeners of other nodes: %w", err)
	}
	n.knownListeners() // the request carries this node's addresses
	return nil
}

// advertisedNATS returns the address for clients of a listener. One on all interfaces has the host that Kafka clients are given.
func (n *Node) advertisedNATS(bound string) string {
	if host, _, _ := net.SplitHostPort(bound); net.ParseIP(host).IsUnspecified() && len(n.listeners.kafka) > 0 {
		return withHost(n.listeners.kafka[0].advertised.Host, bound)
	}
	return bound
}

// knownListeners returns the listeners of the nodes, and requests those that are missing.
func (n *Node) knownListeners() map[msg.NodeID]*model.Listeners {
	l, all, now := &n.gateways.listeners, map[msg.NodeID]*model.Listeners{}, n.o.Clock.Now()
	l.mu.Lock()
	request, open := l.known[n.o.ID]
	for _, node := range n.image.Load().Nodes() {
		if news, heard := l.known[node.ID]; heard && news.Incarnation == node.Incarnation {
			all[node.ID] = &news.Listeners
		} else {
			request.Wanted = append(request.Wanted, node.ID)
		}
	}
	due := open && request.Wanted != nil && now.Sub(l.requested) >= listenersRequestInterval
	if due {
		l.requested = now
	}
	l.mu.Unlock()
	if due {
		n.publishListeners(request)
	}
	return all
}

func (n *Node) publishListeners(news listenersNews) {
	data, _ := json.Marshal(news) // it has nothing that could fail
	if err := n.deps.nats.Publish(listenersSubject, data); err != nil {
		n.log.Debug().Err(err).Msg("the addresses for NATS clients could not be published to the other nodes")
	}
}
