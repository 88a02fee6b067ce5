package node

import (
	"crypto/tls"
	"net"
	"strconv"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/http/console"
)

// clientListeners describes how clients connect to this node, for the console.
func (n *Node) clientListeners() console.Listeners {
	var all console.Listeners
	for _, l := range n.listeners.kafka {
		advertised := net.JoinHostPort(l.advertised.Host, strconv.Itoa(int(l.advertised.Port)))
		one := console.KafkaListener{
			Name: l.name, Protocol: l.protocol, Bootstrap: []string{advertised},
			MutualTLS: l.protocol.TLS() && auth.ClientCertificates(n.o.Static, l.name, l.protocol) == tls.RequireAndVerifyClientCert,
		}
		if l.protocol.SASL() {
			one.Mechanisms = n.authority.Mechanisms(l.name)
		}
		all.Kafka = append(all.Kafka, one)
	}
	address := n.advertisedNATS(n.NATSAddr())
	mode := n.o.natsLogin()
	if address == "" || mode == LoginOff && !n.admitsAnonymous() { // no listener, or one that rejects every client
		return all
	}
	all.NATS = &console.NATSListener{
		Address: address, TLS: mode != LoginOff && n.o.TLS != nil, Authentication: mode == LoginRequired || !n.admitsAnonymous(),
	}
	return all
}
