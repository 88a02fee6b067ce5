package replica

import (
	"bytes"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// HeldCommits are the MsgApps without entries that a leader has not sent yet, at most one for each member. Raft makes
// one for every member whenever the commit index advances, and each would be answered. Under load, the next entries
// carry the same commit index or a higher one, and only readers at followers wait for it. So the message is held back
// for a moment, and dropped if a newer one goes first. For raft, that is a message that is slow or lost.
type HeldCommits struct {
	list []*raftpb.Message
	// unread are the members that have last said that they have no readers.
	unread []uint64
}

// unreadContext is the context of a MsgAppResp from a member without readers. Raft and earlier releases ignore it.
var unreadContext = []byte{'u'}

// MarkUnread has a message say that its sender has no readers, if it acknowledges entries.
func MarkUnread(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgAppResp && !m.GetReject() {
		m.Context = unreadContext
	}
}

// Note takes from a message of a member whether that has readers.
func (h *HeldCommits) Note(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgAppResp {
		return
	}
	i, unread := slices.Index(h.unread, m.GetFrom()), bytes.Equal(m.GetContext(), unreadContext)
	switch {
	case unread && i < 0:
		h.unread = append(h.unread, m.GetFrom())
	case !unread && i >= 0:
		h.unread = slices.Delete(h.unread, i, i+1)
	}
}

// Awaited reports whether a message is held for a member that may have readers.
func (h *HeldCommits) Awaited() bool {
	return slices.ContainsFunc(h.list, func(m *raftpb.Message) bool { return !slices.Contains(h.unread, m.GetTo()) })
}

// Empty reports whether no message is held.
func (h *HeldCommits) Empty() bool { return len(h.list) == 0 }

// Hold reports whether a message is held back. A message that was held for the same member is dropped, as the new one
// includes its news.
func (h *HeldCommits) Hold(m *raftpb.Message) bool {
	t := m.GetType()
	if t != raftpb.MsgApp && t != raftpb.MsgSnap {
		return false
	}
	held := t == raftpb.MsgApp && len(m.GetEntries()) == 0
	for i, old := range h.list {
		if old.GetTo() != m.GetTo() {
			continue
		}
		if held {
			h.list[i] = m
			return true
		}
		last := len(h.list) - 1
		h.list[i], h.list[last] = h.list[last], nil
		h.list = h.list[:last]
		break
	}
	if held {
		h.list = append(h.list, m)
	}
	return held
}

// DropUnread drops the messages for members without readers.
func (h *HeldCommits) DropUnread() {
	h.list = slices.DeleteFunc(h.list, func(m *raftpb.Message) bool { return slices.Contains(h.unread, m.GetTo()) })
}

// Release passes the held messages to send, and holds them no longer.
func (h *HeldCommits) Release(send func(*raftpb.Message)) {
	for i, m := range h.list {
		h.list[i] = nil
		send(m)
	}
	h.list = h.list[:0]
}
