package presence

import (
	"encoding/hex"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedBeatKeepsItsBytes(t *testing.T) {
	const released = "000000020000012c"
	want := []msg.NodeID{2, 300}
	data := Encode(want)
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	if got, ok := Decode(data); !ok || !slices.Equal(got, want) {
		t.Errorf("decoded: got %v, %v, want %v", got, ok, want)
	}
}
