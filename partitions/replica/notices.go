package replica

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
	if !c.tickless || !c.noticesDue {
		return
	}
	c.noticesDue = false
	c.updateShared(now)
	for i := range c.peers {
		p := &c.peers[i]
		commit := min(p.match, c.commit) // with more, the member would believe that it has lost entries
		if p.fortified() && (commit > p.notifiedCommit || c.shared > p.notifiedShared) {
			p.notifiedCommit, p.notifiedShared = commit, c.shared
			c.Announce(Notice{
				Partition: c.ID, Node: p.node, Session: p.session, From: c.Self, To: p.id, Term: c.term,
				Commit: commit, CommitTerm: c.termAt(commit), Shared: c.shared,
			})
		}
	}
}
