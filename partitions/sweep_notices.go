package partitions

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// A frame of notices (peerlink.Notices) is repeated until the other node returns its head alone, or the session ends:
//
//	0   8  the session's id, big-endian
//	8   8  the frame's number
//	16     rows as in wire.go: MsgHeartbeat for a commit index, MsgForgetLeader for a release, with its number as the index
const noticesHead = 16

// noticeWindow is the number of unacknowledged frames from which on notices wait, where later commit indexes replace them.
const noticeWindow = 64

// noticeQueue has the notices of one session.
type noticeQueue struct {
	node    msg.NodeID
	session leadership.Session
	waiting []leadership.Notice
	commits map[noticeKey]int // positions in waiting
	sent    []noticeFrame
}

type noticeKey struct {
	partition msg.TopicPartition
	to        uint64
}

type noticeFrame struct {
	to      msg.NodeID
	payload []byte
	sentAt  time.Time
}

func (q *noticeQueue) busy() bool { return len(q.waiting)+len(q.sent) > 0 }

// announce queues a notice for the next sweep.
func (s *sweeper) announce(n leadership.Notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.schedule()
	at := slices.IndexFunc(s.queues, func(q *noticeQueue) bool { return q.session == n.Session })
	if at < 0 {
		at = len(s.queues)
		s.queues = append(s.queues, &noticeQueue{node: n.Node, session: n.Session, commits: map[noticeKey]int{}})
	}
	q, key := s.queues[at], noticeKey{n.Partition, n.To}
	if !n.Release {
		if i, waits := q.commits[key]; waits {
			q.waiting[i] = n
			return
		}
		q.commits[key] = len(q.waiting)
	}
	q.waiting = append(q.waiting, n)
}

// sendNotices sends the waiting notices, and repeats the frames that were not acknowledged within patience.
func (s *sweeper) sendNotices(now time.Time, patience time.Duration) {
	var due []noticeFrame
	s.mu.Lock()
	s.queues = slices.DeleteFunc(s.queues, func(q *noticeQueue) bool { return !q.session.Ended().IsZero() })
	for _, q := range s.queues {
		if len(q.sent) < noticeWindow {
			s.encodeWaiting(q)
		}
		for i := range q.sent {
			if f := &q.sent[i]; f.sentAt.IsZero() || now.Sub(f.sentAt) >= patience {
				f.sentAt = now
				due = append(due, *f)
			}
		}
	}
	s.mu.Unlock()
	for _, f := range due {
		s.links.SendNotices(f.to, f.payload)
	}
}

// encodeWaiting makes frames of the waiting notices. The caller holds mu.
func (s *sweeper) encodeWaiting(q *noticeQueue) {
	const usualRow = 40 // bytes
	for rest := q.waiting; len(rest) > 0; {
		s.frames++
		payload := make([]byte, noticesHead, noticesHead+min(usualRow*len(rest), payloadTarget+usualRow))
		binary.BigEndian.PutUint64(payload, q.session.ID())
		binary.BigEndian.PutUint64(payload[8:], s.frames)
		for ; len(rest) > 0 && len(payload) < payloadTarget; rest = rest[1:] {
			payload = appendNotice(payload, &rest[0])
		}
		q.sent = append(q.sent, noticeFrame{to: q.node, payload: payload})
	}
	q.waiting = q.waiting[:0]
	clear(q.commits)
}

func appendNotice(b []byte, n *leadership.Notice) []byte {
	kind, index := raftpb.MsgHeartbeat, n.Shared
	if n.Release {
		kind, index = raftpb.MsgForgetLeader, n.Number
	}
	return appendMessage(b, n.Partition,
		&raftpb.Message{Type: &kind, To: &n.To, From: &n.From, Term: &n.Term, LogTerm: &n.CommitTerm, Index: &index, Commit: &n.Commit})
}

// receive handles a frame of notices, or its acknowledgement.
func (s *sweeper) receive(from msg.NodeID, payload []byte) {
	if len(payload) < noticesHead {
		return
	}
	if len(payload) == noticesHead {
		s.acknowledged(payload)
		return
	}
	if decodeUrgent(payload[noticesHead:], func(r *received) { s.deliver(from, r) }) == nil {
		s.links.SendNotices(from, payload[:noticesHead])
	}
}

func (s *sweeper) acknowledged(head []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.queues {
		q.sent = slices.DeleteFunc(q.sent, func(f noticeFrame) bool { return slices.Equal(f.payload[:noticesHead], head) })
	}
}

// deliver passes a notice to its replica. An actor that fails loses nothing by it: the next one finds the release, and asks for the
// commit index.
func (s *sweeper) deliver(from msg.NodeID, r *received) {
	found, here := s.host.partitions.Load(r.id)
	if !here {
		return
	}
	p := found.(*hosted)
	switch r.kind {
	case raftpb.MsgForgetLeader:
		p.ensureWatch().promises.Release(r.from, r.term, r.index, s.host.o.System.Clock().Now())
		_ = p.postRunning(promiseNews{})
	case raftpb.MsgHeartbeat:
		leadership.MarkCommitNotice(&r.message)
		r.step.From = from
		_ = p.postRunning(&r.step)
	}
}
