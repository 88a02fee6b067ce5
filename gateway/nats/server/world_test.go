package server

import (
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/test/poll"
)

// patience is how long a test waits for what must come.
const patience = time.Minute

func init() { poll.HangAfter = patience }

// node makes options for a node without listeners for clients.
func node(id msg.NodeID) Options {
	return Options{Bus: bus.Options{Node: id, Cluster: "house", Secret: "open:sesame/@", Routes: "127.0.0.1:0", Log: zerolog.Nop()}}
}

func start(t *testing.T, o Options) *NodeServer {
	t.Helper()
	b, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	b.Announce()
	return b
}

func peer(t *testing.T, b *NodeServer, routes ...string) {
	t.Helper()
	if err := b.SetPeers(routes); err != nil {
		t.Fatal(err)
	}
}

func awaitHeard(t *testing.T, by, other *NodeServer) {
	t.Helper()
	poll.Until(t, "the nodes hear each other", func() bool { return by.Heard(other.o.Bus.Node) })
}
