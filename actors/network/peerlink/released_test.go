package peerlink

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// The bytes in this file are those of release 28375a93, unless a test names another. Never change them: see docs/CONTRIBUTING.md.

func TestReleasedFramesKeepTheirBytes(t *testing.T) {
	number := binary.BigEndian.AppendUint64(nil, 7)
	for _, tt := range []struct {
		kind     Kind
		payload  []byte
		released string
	}{
		{ping, number, "0000000801da75fc490000000000000007"},
		{pong, number, "0000000802c3daf0600000000000000007"},
		{Raft, []byte("payload"), "000000071027ab71ee7061796c6f6164"},
		{RaftEntries, []byte("payload"), "0000000711dd2afb1c7061796c6f6164"},
		{Leaders, []byte("payload"), "0000000712b5d38ba07061796c6f6164"},
		{Actor, []byte("payload"), "0000000713fceff6877061796c6f6164"},
		{Files, []byte("payload"), "0000000714e8dbef007061796c6f6164"},
		{Neighbours, []byte("payload"), "00000007154f8a8ea47061796c6f6164"},
		{Relayed, []byte("payload"), "000000071694ce09cd7061796c6f6164"},
	} {
		f := newFrame(tt.kind, [][]byte{tt.payload})
		if got := hex.EncodeToString(append(f.appendHead(nil), tt.payload...)); got != tt.released {
			t.Errorf("kind %d: keep the format that the last release reads\n got %s\nwant %s", tt.kind, got, tt.released)
		}
		kind, payload, err := readFrame(bufio.NewReader(hex.NewDecoder(bytes.NewBufferString(tt.released))), maxPayload[Urgent])
		if err != nil || kind != tt.kind || !bytes.Equal(payload, tt.payload) {
			t.Errorf("decoding %s: got kind %d, %q, %v, want kind %d, %q", tt.released, kind, payload, err, tt.kind, tt.payload)
		}
	}
}

func TestReleasedHandshakeKeepsItsBytes(t *testing.T) {
	want := greeting{
		Identity: Identity{Cluster: "c", Directory: "d", Incarnation: "i", Node: 2, Peer: msg.Endpoint{Host: "h", Port: 3}},
		To:       4, Lane: Bulk, Session: 5, Refused: "r", Soon: true, Path: "p", Key: "k",
	}
	const body = `{"cluster":"c","directory":"d","incarnation":"i","node":2,"peer":{"host":"h","port":3},"to":4,"lane":1,"session":5,` +
		`"refused":"r","soon":true,"path":"p","key":"k"}`
	for kind, head := range map[noteKind]string{
		hello:    "54524c4b00010100000000a2abaec940",
		welcome:  "54524c4b00010200000000a2c17796f3",
		refusal:  "54524c4b00010300000000a21b9b71cd",
		ask:      "54524c4b00010400000000a214c52995",
		question: "54524c4b00010500000000a2ce29ceab",
		reply:    "54524c4b00010600000000a2a4f09118",
		tunnel:   "54524c4b00010700000000a27e1c7626",
		watch:    "54524c4b00010800000000a2ba4c21a8",
	} {
		note := appendGreeting(nil, kind, want)
		if got := string(note[noteHead:]); got != body {
			t.Fatalf("greeting: keep its fields, and give new ones omitempty\n got %s\nwant %s", got, body)
		}
		if got := hex.EncodeToString(note[:noteHead]); got != head {
			t.Errorf("note of kind %d: keep the format that the last release reads\n got %s\nwant %s", kind, got, head)
			continue
		}
		_, got, err := readGreeting(bytes.NewReader(note), kind)
		if _, refused := errors.AsType[*refusedError](err); refused != (kind == refusal) || !refused && err != nil || got != want {
			t.Errorf("decoding a note of kind %d: got %+v, %v, want %+v", kind, got, err, want)
		}
	}
}

// Both ends of a link derive the id on their own. It is that of release 9afeb794.
func TestReleasedSessionKeepsItsID(t *testing.T) {
	if got, want := NewSession("a", "b", 7).ID(), uint64(0xf91d559992988a73); got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}
