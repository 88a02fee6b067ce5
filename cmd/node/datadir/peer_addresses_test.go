package datadir

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
)

func TestPeerAddressesSurviveRestart(t *testing.T) {
	dir := t.TempDir()
	connected := map[msg.NodeID]msg.Endpoint{}
	open := func() *PeerAddresses {
		b := NewPeerAddresses(1, zerolog.Nop(), func(n msg.NodeID, at msg.Endpoint) { connected[n] = at })
		b.Load(dir)
		return b
	}
	at := func(port int32) msg.Endpoint { return msg.Endpoint{Host: "h", Port: port} }
	b := open()
	b.Record(1, at(1)) // itself
	b.Record(2, at(2))
	b.Record(3, at(3))
	b.Record(3, at(30))
	b.Record(4, msg.Endpoint{}) // has no peer listener
	want := map[msg.NodeID]msg.Endpoint{2: at(2), 3: at(30)}
	if !maps.Equal(connected, want) {
		t.Errorf("connected to %v, want %v", connected, want)
	}
	clear(connected)
	b = open()
	if !maps.Equal(connected, want) || !maps.Equal(b.All(), want) {
		t.Errorf("after a restart connected to %v and knows %v, want %v", connected, b.All(), want)
	}
	b.SetNodes(map[msg.NodeID]msg.Endpoint{3: {}, 5: at(5)})
	if want := map[msg.NodeID]msg.Endpoint{3: at(30), 5: at(5)}; !maps.Equal(b.All(), want) || connected[2] != (msg.Endpoint{}) {
		t.Errorf("knows %v, want %v; node 2 is connected at %v", b.All(), want, connected[2])
	}
}

func TestDamagedPeersFileIsReplaced(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, peersFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	b := NewPeerAddresses(1, zerolog.Nop(), func(msg.NodeID, msg.Endpoint) {})
	b.Load(dir)
	if len(b.All()) > 0 {
		t.Errorf("knows %v", b.All())
	}
	b.Record(2, msg.Endpoint{Host: "h", Port: 2})
	again := NewPeerAddresses(1, zerolog.Nop(), func(msg.NodeID, msg.Endpoint) {})
	if again.Load(dir); len(again.All()) != 1 {
		t.Errorf("knows %v after a damaged one was written anew", again.All())
	}
}
