package replica

import (
	"bytes"
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/wal"
)

// Raft copies each proposal into new memory, which the process has to clear, collect, and exchange with the kernel. So raft gets a
// placeholder, and the next Ready lends it the frame: raft's log and its messages share one entry, whose data is replaced before
// any of them is used. The frame's memory is used again once the members that were sent it have acknowledged it.

// lendLimit is how many bytes may be lent. Raft counts only the placeholders when it limits what is in flight to a member, so its
// own limit is lower by this much.
const lendLimit = inflightLimit / 2

// keptLoans is the capacity up to which the list of loans is used again.
const keptLoans = 4

// placeholder is no valid frame, so a member would refuse it.
var placeholder = []byte{0}

// loans are the frames that a leader has lent to raft in its term.
type loans struct {
	// pending is the frame whose placeholder the next Ready has, or nil.
	pending wal.Frame
	list    []loan   // by ascending index
	bytes   int      // total size of the frames in list
	spare   []uint64 // the empty sentTo of a loan that has ended
}

type loan struct {
	index  uint64
	frame  wal.Frame
	sentTo []uint64 // raft ids
	// resent: a member can get the entry in another way, too. So its acknowledgement does not prove that the frame has left the
	// queue of the link.
	resent bool
}

// proposeToRaft proposes a frame. It is lent within lendLimit, unless it holds much more memory than a copy would.
func (c *Core) proposeToRaft(f wal.Frame) error {
	if 2*len(f) < cap(f) || c.loans.pending != nil || c.loans.bytes+len(f) > lendLimit {
		return c.rn.Propose(f)
	}
	err := c.rn.Propose(placeholder)
	if err == nil {
		c.loans.pending = f
	}
	return err
}

// lendTo replaces the placeholder with its frame, and reports whether the entry had it.
func (l *loans) lendTo(e *raftpb.Entry) bool {
	if !bytes.Equal(e.GetData(), placeholder) {
		return false
	}
	e.Data = l.pending
	l.list = append(l.list, loan{index: e.GetIndex(), frame: l.pending, sentTo: l.spare})
	l.spare = nil
	l.bytes += len(l.pending)
	return true
}

// noteSent notes the lent frames that a message takes to another member.
func (l *loans) noteSent(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgSnap {
		for i := range l.list {
			l.list[i].resent = true
		}
	}
	for _, e := range m.GetEntries() {
		i, lent := slices.BinarySearchFunc(l.list, e.GetIndex(), func(a loan, index uint64) int { return cmp.Compare(a.index, index) })
		switch {
		case !lent:
		case slices.Contains(l.list[i].sentTo, m.GetTo()):
			l.list[i].resent = true
		default:
			l.list[i].sentTo = append(l.list[i].sentTo, m.GetTo())
		}
	}
}

// oldestLoanEnded reports whether the core no longer holds the oldest lent frame, and expects no more acknowledgements of it. If one
// is missing, the frame's memory is not reusable.
func (c *Core) oldestLoanEnded() (ended, reusable bool) {
	if len(c.loans.list) == 0 || c.loans.list[0].index > c.Forgotten() {
		return false, false
	}
	oldest := &c.loans.list[0]
	reusable = !oldest.resent
	for _, id := range oldest.sentTo {
		switch p := c.peers.find(id); {
		case p != nil && p.Match() >= oldest.index:
		case p == nil || p.Down():
			reusable = false
		default:
			return false, false
		}
	}
	return true, reusable
}

// endLoans releases the memory of lent frames that nothing reads any more. noteSent must have seen all of raft's messages.
func (c *Core) endLoans() {
	l := &c.loans
	for ended, reusable := c.oldestLoanEnded(); ended; ended, reusable = c.oldestLoanEnded() {
		if reusable {
			c.Frames.Give(l.list[0].frame)
		}
		l.bytes -= len(l.list[0].frame)
		l.spare, l.list[0] = l.list[0].sentTo[:0], loan{}
		switch {
		case cap(l.list) <= keptLoans:
			l.list = slices.Delete(l.list, 0, 1)
		case len(l.list) == 1:
			l.list = nil
		default:
			l.list = l.list[1:]
		}
	}
}
