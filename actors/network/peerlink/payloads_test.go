package peerlink

import (
	"bufio"
	"bytes"
	"testing"
)

// receiveEntries returns the payload that a link delivers for a frame of entries.
func receiveEntries(t *testing.T, payload []byte) []byte {
	t.Helper()
	f := newFrame(RaftEntries, [][]byte{payload})
	_, got, err := readFrame(bufio.NewReader(bytes.NewReader(append(f.appendHead(nil), payload...))), maxPayload[Bulk])
	if err != nil || !bytes.Equal(got, payload) {
		t.Fatalf("got %d bytes and error %v, want the %d that were sent", len(got), err, len(payload))
	}
	return got
}

func TestReleasedMemoryHoldsLaterPayloads(t *testing.T) {
	const frames = 200
	memories := map[*byte]bool{}
	for i := range frames {
		got := receiveEntries(t, bytes.Repeat([]byte{byte(i)}, 100_000+i))
		memories[&got[0]] = true
		new(Links).Release(got)
	}
	if len(memories) > frames/2 { // with the race detector, a pool drops a quarter of what it gets
		t.Errorf("%d payloads were read into %d pieces of memory, want at most %d", frames, len(memories), frames/2)
	}
}

func TestPayloadStaysAsItIsUntilItIsReleased(t *testing.T) {
	want := bytes.Repeat([]byte{1}, 100_000)
	first := receiveEntries(t, want)
	receiveEntries(t, make([]byte, len(want)))
	if !bytes.Equal(first, want) {
		t.Error("the next payload has overwritten the first one")
	}
}
