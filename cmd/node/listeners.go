package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"syscall"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// listeners are the node's bound listeners, except for those of the NATS server, which the bus opens.
type listeners struct {
	kafka []kafkaListener
	// peer is the listener for other nodes, nil if it is closed, and advertisedPeer the address that they are given.
	peer           net.Listener
	advertisedPeer msg.Endpoint
	http           net.Listener // for operators, nil if it is closed
	// former is what was chosen at the last start, nil if that is unknown.
	former *addressChoices
}

// kafkaListener is a bound listener for Kafka clients and its advertised address.
type kafkaListener struct {
	name       string
	protocol   auth.Protocol
	served     conn.Listener  // how clients are served
	sockets    []net.Listener // one, or two for localhost; none in a simulation
	advertised metadata.Endpoint
	chosen     metadata.Endpoint // see endpoint.Chosen
	// certificates is nil without TLS.
	certificates *certificates.Store
}

// address returns the bound address.
func (d kafkaListener) address() string { return d.sockets[0].Addr().String() }

// bindListeners opens all listeners, so that their ports are known. Connections wait in the backlog until they are
// served.
func (n *Node) bindListeners(context.Context) error {
	for _, l := range n.o.Kafka {
		opened, err := n.openKafkaListener(l)
		n.listeners.kafka = append(n.listeners.kafka, opened) // Stop also closes a listener that is only partly open
		if err != nil {
			return err
		}
	}
	var err error
	if n.o.Peer != "" {
		if n.listeners.peer, err = n.o.Listen("tcp", n.o.Peer); err != nil {
			return fmt.Errorf("listening for other nodes: %w; if another process has the port, choose another with --peer", err)
		}
		if n.listeners.advertisedPeer, err = endpoint.Advertised(n.lifetime.running, n.o.PeerAdvertise, n.PeerAddr(), n.log); err != nil {
			return fmt.Errorf("determining the address to advertise to other nodes: %w; set it with --peer-advertise", err)
		}
		if isLoopback(n.listeners.advertisedPeer.Host) && slices.ContainsFunc(n.o.Seeds, isRemote) {
			n.log.Warn().Str("address", n.listeners.advertisedPeer.Host).Strs("seeds", n.o.Seeds).
				Msg("the address advertised to other nodes is a loopback address, which only nodes on this machine can reach: set " +
					"another with --peer or --peer-advertise")
		}
	}
	if n.o.HTTP == "" {
		return nil
	}
	if n.listeners.http, err = n.o.Listen("tcp", n.o.HTTP); err != nil {
		return fmt.Errorf("listening for HTTP: %w; choose another address with --http, or disable it with --http off", err)
	}
	return nil
}

// openKafkaListener opens a listener for Kafka clients and determines its advertised address.
func (n *Node) openKafkaListener(l Listener) (kafkaListener, error) {
	opened := kafkaListener{name: l.Name, protocol: n.o.protocolOf(l)}
	advertise, localhost := l.Advertise, onLocalhost(l)
	var err error
	if opened.served, err = n.secureListener(&opened); err != nil {
		return opened, err
	}
	if localhost {
		opened.sockets, err = n.listenOnLocalhost(l.Bind)
	} else if s, failed := n.o.Listen("tcp", l.Bind); failed == nil {
		opened.sockets = []net.Listener{s}
	} else {
		err = failed
	}
	switch {
	case err != nil && localhost && len(opened.sockets) > 0:
		n.log.Warn().Err(err).Str("listener", l.Name).
			Msg("another process has the port on the other address of localhost: use 127.0.0.1 to reach this node")
	case err != nil:
		return opened, fmt.Errorf("listening for Kafka clients (%s): %w; if another process has the port, choose another with --kafka",
			l.Name, err)
	case localhost && advertise == "":
		advertise = "localhost:0"
	}
	if opened.advertised, err = endpoint.Advertised(n.lifetime.running, advertise, opened.address(), n.log); err != nil {
		return opened, fmt.Errorf("determining the address to advertise for listener %s: %w; set it with --kafka-advertise", l.Name, err)
	}
	opened.chosen = endpoint.Chosen(opened.advertised, l.Advertise, l.Bind)
	return opened, nil
}

// listenOnLocalhost listens on both loopback addresses with the same port, as clients may dial either first, or on the
// only one that the machine has. If another process uses the port on the second address, it returns the first listener
// and the error.
func (n *Node) listenOnLocalhost(address string) (sockets []net.Listener, err error) {
	for _, host := range []string{"127.0.0.1", "::1"} {
		var s net.Listener
		if s, err = n.o.Listen("tcp", withHost(host, address)); err == nil {
			sockets, address = append(sockets, s), s.Addr().String()
		} else if errors.Is(err, syscall.EADDRINUSE) {
			return sockets, err
		}
	}
	if len(sockets) > 0 {
		return sockets, nil
	}
	return nil, err
}

// endpoints returns the advertised addresses by listener name.
func (n *Node) endpoints() map[string]metadata.Endpoint {
	all := map[string]metadata.Endpoint{}
	for _, l := range n.listeners.kafka {
		all[l.name] = l.advertised
	}
	return all
}
