package node

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/cmd/node/datadir"
)

// The controller takes a cluster for a copy if none of its addresses remains. An address that nobody has chosen must not hide that the
// chosen ones have changed. A registration does not say what was chosen, so a node with an object store keeps that in its data directory.

const listenersFile = "listeners.json"

// addressChoices is the content of listenersFile.
type addressChoices struct {
	// HasHost is set if a Kafka or peer address has a chosen host that is not on loopback.
	HasHost bool `json:"hasHost"`
	// HTTP, NATS and Routes are the settings of these listeners.
	HTTP   string `json:"http"`
	NATS   string `json:"nats"`
	Routes string `json:"routes"`
}

func (n *Node) chosenPeer() msg.Endpoint {
	return endpoint.Chosen(n.peerAddress(), n.o.PeerAdvertise, n.o.Peer)
}

func (n *Node) addressChoices() addressChoices {
	isHost := func(host string) bool { return host != "" && !isLoopback(host) }
	hasHost := isHost(n.chosenPeer().Host) || slices.ContainsFunc(n.listeners.kafka, func(l kafkaListener) bool {
		return isHost(l.chosen.Host)
	})
	return addressChoices{HasHost: hasHost, HTTP: n.o.HTTP, NATS: n.o.NATS, Routes: n.o.Routes}
}

// presentAddresses implements controller.Options.Addresses.
func (n *Node) presentAddresses() (all []msg.Endpoint) {
	now := n.addressChoices()
	was := now
	if n.listeners.former != nil {
		was = *n.listeners.former
	}
	add := func(chosen, advertised msg.Endpoint) {
		if now.HasHost || was.HasHost {
			chosen.Host = advertised.Host // a defaulted host then counts only if the machine has kept its name
		}
		all = append(all, chosen)
	}
	for _, l := range n.listeners.kafka {
		add(l.chosen, l.advertised)
	}
	// A peer address on loopback, as the default is, only excuses a move of the Kafka listeners alone.
	peer, othersMoved := n.chosenPeer(), now.HTTP != was.HTTP || now.NATS != was.NATS || now.Routes != was.Routes
	isLeftOver := othersMoved && isLoopback(peer.Host) && peer.Port != 0
	if n.listeners.peer != nil && !isLeftOver {
		add(peer, n.peerAddress())
	}
	for _, at := range n.network.linkedAt.Range {
		if at := at.(msg.Endpoint); at.Port != 0 {
			all = append(all, at)
		}
	}
	return all
}

// readAddressChoices must precede the start of the controller. Without the file, the choices count as unchanged.
func (n *Node) readAddressChoices(context.Context) error {
	var former addressChoices
	path := filepath.Join(n.o.Dir, listenersFile)
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &former)
	}
	if err == nil {
		n.listeners.former = &former
	} else if !errors.Is(err, fs.ErrNotExist) {
		n.log.Warn().Err(err).Str("file", path).Msg("can't read the former addresses of this node, so it compares only the registered ones")
	}
	return nil
}

// saveAddressChoices must follow the registration, so that a start that fails earlier is judged again. A full disk does not fail the start.
func (n *Node) saveAddressChoices(context.Context) error {
	now, former := n.addressChoices(), n.listeners.former
	if former == nil && n.o.ObjectStore == nil || former != nil && *former == now {
		return nil
	}
	path := filepath.Join(n.o.Dir, listenersFile)
	text, err := json.Marshal(now)
	if err == nil {
		err = datadir.WriteDurably(path, append(text, '\n'))
	}
	if err != nil {
		n.log.Warn().Err(err).Str("file", path).Msg("can't save the addresses of this node, so a copy of it may go unnoticed")
	}
	return nil
}
