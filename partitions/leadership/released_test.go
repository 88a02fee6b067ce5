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

// An idle leader of release 64298db6 sends these requests in place of heartbeats, and has a lease by the responses.
func TestRequestToQuiesceIsRefusedAndCountsAsHeartbeat(t *testing.T) {
	g := newTrio(t, false)
	leader, follower := &g.members[0].core, g.members[1]
	leader.BeginTransfer(g.now)
	g.deliver()
	leader.EndTransfer(g.now)

	request := leader.newHeartbeat(raftpb.MsgHeartbeat, 2, heartbeatQuiesce, time.Second)
	g.must(follower.core.Step(request, 1, g.now))
	const awake = "02000000003b9aca00"
	if out := g.ready(follower); len(out) != 1 || hex.EncodeToString(out[0].GetContext()) != awake {
		t.Errorf("got the responses %v, want one with the context %s", out, awake)
	}
	if got := follower.core.State(); got != Ticking {
		t.Errorf("got the state %v, want %v", got, Ticking)
	}

	term := follower.Term()
	g.must(follower.core.Step(&raftpb.Message{
		Type: raftpb.MsgVote.Enum(), From: new(uint64(3)), To: new(uint64(2)), Term: new(term + 1), LogTerm: new(term),
		Index: new(follower.Last()), Context: []byte(transferContext),
	}, 3, g.now))
	g.ready(follower)
	if follower.Term() != term {
		t.Errorf("after a late candidate of the failed transfer: got term %d, want %d", follower.Term(), term)
	}
}
