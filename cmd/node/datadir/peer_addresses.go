package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
)

// PeerAddresses holds the last known link addresses of the other nodes. It is stored in peers.json in the data
// directory, so that after a stop of the whole cluster the nodes find each other before they can read the metadata. An
// address is only a hint: the link's handshake checks which node answers there. PeerAddresses is safe for concurrent
// use.
type PeerAddresses struct {
	self    msg.NodeID
	log     zerolog.Logger
	connect func(msg.NodeID, msg.Endpoint)

	mu    sync.Mutex
	path  string // "" until the directory is open
	known map[msg.NodeID]msg.Endpoint
}

const peersFile = "peers.json"

// NewPeerAddresses returns an empty table. connect is called for each node that is new or has a new address, and with a zero address
// for each that was removed.
func NewPeerAddresses(self msg.NodeID, log zerolog.Logger, connect func(msg.NodeID, msg.Endpoint)) *PeerAddresses {
	return &PeerAddresses{self: self, log: log, connect: connect, known: map[msg.NodeID]msg.Endpoint{}}
}

// Load reads the addresses stored in a data directory. If they can't be read, the nodes are found in other ways.
func (b *PeerAddresses) Load(dir string) {
	path := filepath.Join(dir, peersFile)
	var stored map[msg.NodeID]msg.Endpoint
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		b.log.Warn().Err(err).Str("file", path).
			Msg("can't read the saved addresses of the other nodes; this node connects through its seeds, or waits until the " +
				"others connect")
	}
	b.mu.Lock()
	b.path = path
	b.mu.Unlock()
	for node, at := range stored {
		b.Record(node, at)
	}
}

// Record records the address of a node.
func (b *PeerAddresses) Record(node msg.NodeID, at msg.Endpoint) {
	if node == b.self || at.Port == 0 {
		return
	}
	b.mu.Lock()
	changed := b.known[node] != at
	if changed {
		b.known[node] = at
		b.save()
	}
	b.mu.Unlock()
	if changed {
		b.connect(node, at)
	}
}

// SetNodes removes all nodes that are not in nodes, which are those of the metadata image, and records the addresses of
// the others. A zero address means unknown, and does not change the recorded one.
func (b *PeerAddresses) SetNodes(nodes map[msg.NodeID]msg.Endpoint) {
	var removed []msg.NodeID
	b.mu.Lock()
	for node := range b.known {
		if _, stays := nodes[node]; !stays {
			delete(b.known, node)
			removed = append(removed, node)
		}
	}
	if len(removed) > 0 {
		b.save()
	}
	b.mu.Unlock()
	for _, node := range removed {
		b.connect(node, msg.Endpoint{})
	}
	for node, at := range nodes {
		b.Record(node, at)
	}
}

// All returns the addresses of all known nodes.
func (b *PeerAddresses) All() map[msg.NodeID]msg.Endpoint {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.known)
}

// save writes the addresses to disk. The caller holds mu.
func (b *PeerAddresses) save() {
	if b.path == "" {
		return
	}
	text, err := json.Marshal(b.known)
	if err == nil {
		err = WriteDurably(b.path, append(text, '\n'))
	}
	if err != nil {
		b.log.Warn().Err(err).Str("file", b.path).
			Msg("can't save the addresses of the other nodes; if the whole cluster is restarted, this node needs --seeds")
	}
}
