package node

import (
	"net"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// KafkaAddr returns the bound address of the first listener for Kafka clients.
func (n *Node) KafkaAddr() string { return n.listeners.kafka[0].address() }

// KafkaAddrs returns the bound addresses of all listeners for Kafka clients, by listener name.
func (n *Node) KafkaAddrs() map[string]string {
	all := map[string]string{}
	for _, l := range n.listeners.kafka {
		all[l.name] = l.address()
	}
	return all
}

// PeerAddr returns the bound address of the listener for other nodes, "" if it is closed.
func (n *Node) PeerAddr() string {
	if n.listeners.peer == nil {
		return ""
	}
	return n.listeners.peer.Addr().String()
}

// peerAddress returns the advertised address of the listener for other nodes.
func (n *Node) peerAddress() msg.Endpoint { return n.listeners.advertisedPeer }

// HTTPAddr returns the bound address of the HTTP listener for operators, "" if it is closed.
func (n *Node) HTTPAddr() string {
	if n.listeners.http == nil {
		return ""
	}
	return n.listeners.http.Addr().String()
}

// NATSAddr returns the bound address of the listener for NATS clients by TCP, WebSocketAddr that for clients by
// WebSocket. They are "" if the listener is closed.
func (n *Node) NATSAddr() string {
	if logins := n.gateways.logins.Load(); logins != nil {
		clients, _ := logins.Addresses()
		return clients
	}
	return n.network.bus.ClientsAddress()
}

func (n *Node) WebSocketAddr() string {
	if logins := n.gateways.logins.Load(); logins != nil {
		_, webSocket := logins.Addresses()
		return webSocket
	}
	return n.network.bus.WebSocketAddress()
}

// onLocalhost reports whether a listener is on loopback and is advertised as localhost.
func onLocalhost(l Listener) bool {
	bound, _, _ := net.SplitHostPort(l.Bind) // Check has parsed them
	if l.Advertise == "" {
		return isLocalhost(bound)
	}
	advertised, _, _ := net.SplitHostPort(l.Advertise)
	return isLocalhost(advertised) && isLoopback(bound)
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return isLocalhost(host) || ip != nil && ip.IsLoopback()
}

// isRemote reports whether a seed's address is not on loopback.
func isRemote(seed string) bool {
	host, _, _ := net.SplitHostPort(seed)
	return !isLoopback(host)
}

func isLocalhost(host string) bool { return strings.EqualFold(host, "localhost") }

// withHost replaces the host of an address HOST:PORT.
func withHost(host, address string) string {
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(host, port)
}
