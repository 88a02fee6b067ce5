package leadership

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// Notice is a commit index or a release, from a leader to a member that may have no ticks. It has to arrive, soon, unless its session
// ends. It may arrive twice and in any order, and a later commit index makes an earlier one needless.
type Notice struct {
	Partition      msg.TopicPartition
	Node           msg.NodeID
	Session        Session
	From, To, Term uint64

	// Release is for Promises.Release, with Number.
	Release bool
	Number  uint64
	// Otherwise these are the Commit, LogTerm and Index of a heartbeat, which MarkCommitNotice completes.
	Commit, CommitTerm, Shared uint64
}

var commitContext = heartbeatCommit.context(0)

// MarkCommitNotice marks a heartbeat that was made of a Notice. It gets no response.
func MarkCommitNotice(m *raftpb.Message) { m.Context = commitContext }

// AnnounceCommits passes to Links.Announce what the members of a tickless leader don't know yet. Call it after the last Ready.
func (c *Core) AnnounceCommits(now time.Time) {
	if c.state != Tickless || !c.noticesDue {
		return
	}
	c.noticesDue = false
	c.replica.UpdateShared(now)
	for _, p := range c.followers {
		commit := min(p.match, c.replica.Commit()) // with more, the member would believe that it has lost entries
		if p.fortified() && (commit > p.notifiedCommit || c.replica.Shared() > p.notifiedShared) {
			p.notifiedCommit, p.notifiedShared = commit, c.replica.Shared()
			c.Announce(Notice{
				Partition: c.ID, Node: p.node, Session: p.session, From: c.Self, To: p.id, Term: c.replica.Term(),
				Commit: commit, CommitTerm: c.replica.TermAt(commit), Shared: c.replica.Shared(),
			})
		}
	}
}

// NoteCommit reports that the commit index has advanced.
func (c *Core) NoteCommit() { c.noticesDue = true }

// NoteShared reports that Replica.Shared was looked up.
func (c *Core) NoteShared() { c.noticesDue = true }
