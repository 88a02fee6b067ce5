package relay

import (
	"encoding/hex"
	"testing"

	"github.com/troupe/troupe/actors/network/peerlink"
)

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedRelayedFrameKeepsItsBytes(t *testing.T) {
	const released = "000000020000000301147061796c6f6164"
	want := header{to: 2, from: 3, lane: peerlink.Bulk, kind: peerlink.Files}
	data := append(want.encode(), "payload"...)
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	if got, payload, ok := decode(data); !ok || got != want || string(payload) != "payload" {
		t.Errorf("decoded: got %+v, %q, %v, want %+v, %q", got, payload, ok, want, "payload")
	}
}
