package leadership

import (
	"encoding/hex"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// The bytes in this file are those of release 28375a93, unless a test names another. Never change them: see docs/CONTRIBUTING.md.

func TestReleasedHeartbeatContextKeepsItsBytes(t *testing.T) {
	const released = "03000000003b9aca00"
	data := heartbeatWithLease.context(time.Second)
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	if kind, since, ok := decodeHeartbeat(&raftpb.Message{Context: data}); !ok || kind != heartbeatWithLease || since != time.Second {
		t.Errorf("decoded: got kind %d, %v, %v, want kind %d, %v", kind, since, ok, heartbeatWithLease, time.Second)
	}
}

// The bytes are those of release 9afeb794.
func TestReleasedNumberedHeartbeatKeepsItsBytes(t *testing.T) {
	const released = "04" + "000000003b9aca00" + "0000000000000002" + "0000000000000003"
	data := heartbeatFortify.numbered(time.Second, 2, 3)
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	if got, session := decodeRound(&raftpb.Message{Term: new(uint64(1)), Context: data}); got != (round{1, 2}) || session != 3 {
		t.Errorf("decoded: got %+v in session %d, want round 2 of term 1 in session 3", got, session)
	}
}
