package leadership

import (
	"encoding/binary"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// The context of a heartbeat, which the member returns with its answer:
//
//	0  1  the heartbeatKind
//	1  8  when the heartbeat was sent: nanoseconds since the leader's term began there, big-endian
//
// With fortification there follow:
//
//	 9  8  the number of the leader's round
//	17  8  the session's id in a request for a promise and in the consent, else 0
const (
	heartbeatContextSize = 9
	numberedContextSize  = 25
)

type heartbeatKind uint8

const (
	heartbeatWithoutLease heartbeatKind = iota // a heartbeat during a leadership transfer
	_                                          // was a request to stop ticking without a promise
	heartbeatAwake                             // sent by a member to wake its leader
	heartbeatWithLease                         // the usual heartbeat: the leader has a lease by the answer
	heartbeatFortify                           // a heartbeatWithLease that asks for a promise
	heartbeatPromised                          // returned if the member gives it
	heartbeatCommit                            // made of a Notice
)

func (k heartbeatKind) context(since time.Duration) []byte {
	return binary.BigEndian.AppendUint64([]byte{byte(k)}, uint64(since))
}

func (k heartbeatKind) numbered(since time.Duration, number, session uint64) []byte {
	ctx := append(make([]byte, 0, numberedContextSize), byte(k))
	for _, v := range [...]uint64{uint64(since), number, session} {
		ctx = binary.BigEndian.AppendUint64(ctx, v)
	}
	return ctx
}

// heartbeatContext returns the context of a leader's heartbeat.
func (c *Core) heartbeatContext(k heartbeatKind, now time.Time) []byte {
	if c.fortifies() {
		return k.numbered(now.Sub(c.lease.base), c.number, 0)
	}
	return k.context(now.Sub(c.lease.base))
}

// decodeRound returns the round and the session's id of a heartbeat or its response. What it lacks is 0.
func decodeRound(m *raftpb.Message) (r round, session uint64) {
	ctx := m.GetContext()
	if len(ctx) != numberedContextSize {
		return round{term: m.GetTerm()}, 0
	}
	return round{m.GetTerm(), binary.BigEndian.Uint64(ctx[9:])}, binary.BigEndian.Uint64(ctx[17:])
}

// decodeHeartbeat decodes the context of a heartbeat or of its answer. Without a context, it is a heartbeatWithoutLease
// that was sent at an unknown time.
func decodeHeartbeat(m *raftpb.Message) (k heartbeatKind, since time.Duration, stamped bool) {
	ctx := m.GetContext()
	if len(ctx) != heartbeatContextSize && len(ctx) != numberedContextSize {
		return heartbeatWithoutLease, 0, false
	}
	return heartbeatKind(ctx[0]), time.Duration(binary.BigEndian.Uint64(ctx[1:])), true
}

// StampHeartbeats adds the time to a round of heartbeats, the term of the entry at their commit index, and the last entry
// that all members have.
func (c *Core) StampHeartbeats(messages []*raftpb.Message, now time.Time) {
	if c.lease == nil {
		return
	}
	var ctx []byte
	for _, m := range messages {
		if m.GetType() != raftpb.MsgHeartbeat {
			continue
		}
		if ctx == nil {
			what := heartbeatWithLease
			if c.isTransferring {
				what = heartbeatWithoutLease
			}
			ctx = c.heartbeatContext(what, now)
			c.replica.UpdateShared(now)
		}
		m.Context, m.LogTerm, m.Index = ctx, new(c.replica.TermAt(m.GetCommit())), new(c.replica.Shared())
		c.askForPromise(m, now)
	}
}

// newHeartbeat makes a heartbeat, or the answer to one, that raft does not know of.
func (c *Core) newHeartbeat(what raftpb.MessageType, to uint64, k heartbeatKind, since time.Duration) *raftpb.Message {
	return &raftpb.Message{
		Type: what.Enum(), To: new(to), From: new(c.Self), Term: new(c.replica.Term()), Commit: new(c.replica.Commit()),
		LogTerm: new(c.replica.TermAt(c.replica.Commit())),
		Index:   new(c.replica.Shared()), Context: k.context(since),
	}
}

// CompleteMessage completes a message to another member, and reports whether it is to be sent. The response to a request for a promise
// tells whether this replica gave it.
func (c *Core) CompleteMessage(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgHeartbeatResp {
		return true
	}
	what, since, _ := decodeHeartbeat(m)
	if what == heartbeatFortify {
		c.consent(m, since)
	}
	return what != heartbeatCommit
}
