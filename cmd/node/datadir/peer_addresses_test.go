package datadir

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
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
	b.Retain(func(node msg.NodeID) bool { return node != 2 })
	if want := map[msg.NodeID]msg.Endpoint{3: at(30)}; !maps.Equal(b.All(), want) || connected[2] != (msg.Endpoint{}) {
		t.Errorf("knows %v, want %v; node 2 is connected at %v", b.All(), want, connected[2])
	}
}

func TestOnlyANodeItselfChangesItsAddress(t *testing.T) {
	b := NewPeerAddresses(1, zerolog.Nop(), func(msg.NodeID, msg.Endpoint) {})
	at := func(port int32) msg.Endpoint { return msg.Endpoint{Host: "h", Port: port} }
	expect := func(when string, want map[msg.NodeID][]msg.Endpoint) {
		t.Helper()
		if got := b.Candidates(); !reflect.DeepEqual(got, want) || b.All()[2] != want[2][0] {
			t.Errorf("%s: got the candidates %v and the addresses %v, want %v", when, got, b.All(), want)
		}
	}
	b.Record(2, at(20))
	b.Suggest(1, map[msg.NodeID]msg.Endpoint{1: at(10), 2: at(21), 3: {}})
	b.Suggest(3, map[msg.NodeID]msg.Endpoint{2: at(22), 4: at(40)})
	expect("after suggestions", map[msg.NodeID][]msg.Endpoint{2: {at(20), at(21), at(22)}, 4: {at(40)}})
	b.Record(2, at(23))
	b.Retain(func(node msg.NodeID) bool { return node != 4 })
	expect("after a report and a removal", map[msg.NodeID][]msg.Endpoint{2: {at(23), at(21)}})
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
