package replica

import (
	"errors"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/wal"
)

// shortage is the state of a follower whose disk has no room for records. It leaves the disk's reserve alone, as a leader does:
//
//   - If the others commit the records without it, it is behind, and as silent as a node that is down. Each response would make the
//     leader read and send them again.
//   - If they don't, it takes them after neededAfter, since no new log start could be committed behind them. The leader rejects further
//     records meanwhile.
//   - It learns the log start from heartbeats, so that retention frees its disk though it lacks the entries.
//   - It can't learn that way what was uploaded. So in a tiered partition it responds every reminderInterval, and gets the leader's
//     few remaining files in place of its own.
//
// Raft leaves RejectHint unused in heartbeats and their responses. There it holds the leader's log start, and 1 for a full follower.
type shortage struct {
	// bytes is the size of the records for which there was no room, or 0. index is their first entry, which first came at since.
	bytes  int
	index  uint64
	since  time.Time
	behind bool
	// reminds is set if the last heartbeat gets a response all the same, and remindedAt is when one last did.
	reminds    bool
	remindedAt time.Time
}

const (
	neededAfter      = 500 * time.Millisecond
	reminderInterval = 3 * time.Second
)

var (
	errNoRoom        = errors.New("this replica's disk is full")
	errFollowersFull = errors.New("no majority of its replicas has disk space: free some, or delete topics or records")
)

// checkSpace returns an error if a message is to be dropped because the disk is full.
func (c *Core) checkSpace(m *raftpb.Message, now time.Time) error {
	if c.Room == nil || !c.Health.Shared() || m.GetTerm() < c.term {
		return nil
	}
	s := &c.shortage
	if s.bytes > 0 && (c.role == msg.Leader || c.Room(s.bytes) == nil) {
		*s = shortage{}
	}
	switch m.GetType() {
	case raftpb.MsgApp:
		return c.checkRoomForEntries(m, now)
	case raftpb.MsgHeartbeat:
		s.reminds = s.behind && c.TopicConfig.Tiering.Enabled && now.Sub(s.remindedAt) >= reminderInterval
		if s.reminds {
			s.remindedAt = now
		}
		if start := int64(m.GetRejectHint()); start > c.logStart && (s.bytes > 0 || c.LacksRoomForFiles() || c.Room(1) != nil) {
			c.followLogStart(start)
		}
	case raftpb.MsgPreVote:
		if s.behind { // a leader that needs this vote could commit nothing
			return errNoRoom
		}
	}
	return nil
}

func (c *Core) checkRoomForEntries(m *raftpb.Message, now time.Time) error {
	bytes, first := 0, uint64(0)
	for _, e := range slices.Backward(m.GetEntries()) {
		if f := wal.Frame(e.GetData()); e.GetType() == raftpb.EntryNormal && len(f) > 0 && f.Kind() == wal.KindRecords {
			bytes, first = bytes+len(f), e.GetIndex()
		}
	}
	if bytes == 0 || c.Room(bytes) == nil {
		return nil
	}
	s := &c.shortage
	if s.bytes > 0 && m.GetIndex() > c.last { // they follow those that were dropped
		return errNoRoom
	}
	if s.index != first {
		s.index, s.since = first, now
	}
	s.bytes, s.behind = bytes, first <= m.GetCommit()
	if s.behind || now.Sub(s.since) < neededAfter {
		return errNoRoom
	}
	return nil
}

// FilesDidNotFit reports that the disk has no room for the leader's files beside this replica's own. The replica then follows the log
// start as on a full disk, since most of what it has may have expired.
func (c *Core) FilesDidNotFit() { c.filesDidNotFitBefore = c.last + 1 }

// LacksRoomForFiles reports whether the replica has got no entry since FilesDidNotFit.
func (c *Core) LacksRoomForFiles() bool { return c.filesDidNotFitBefore > c.last }

// followLogStart advances the log start towards one that the leader has applied, as far as entries are applied here.
func (c *Core) followLogStart(start int64) {
	end := c.highWater
	if c.applied < c.last {
		end-- // the file of the last record may have the entries that follow
	}
	if start = min(start, end); c.applied == c.commit && start > c.logStart {
		c.logStart, c.maintenance.saveNow = start, true
		c.maintenance.roll = c.maintenance.roll || start == c.next && c.Log.Tail().Bytes > 0
	}
}

// addSpaceNews completes heartbeats and their responses, and drops the responses of a follower that is behind.
func (c *Core) addSpaceNews(messages []*raftpb.Message) []*raftpb.Message {
	for _, m := range messages {
		switch t := m.GetType(); {
		case t == raftpb.MsgHeartbeat && c.logStart > 0 && c.Health.Shared():
			m.RejectHint = new(uint64(c.logStart))
		case t == raftpb.MsgHeartbeatResp && c.shortage.bytes > 0:
			m.RejectHint = new(uint64(1))
		}
	}
	if !c.shortage.behind || c.shortage.reminds {
		return messages
	}
	return slices.DeleteFunc(messages, func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgHeartbeatResp })
}

func (c *Core) hasFullFollower() bool {
	return slices.ContainsFunc(c.peers, func(p peer) bool { return p.Full() })
}

// needsFullFollower reports whether the members that have room are no majority.
func (c *Core) needsFullFollower(now time.Time) bool {
	return c.hasFullFollower() &&
		!c.leadership.IsMajority(func(p *leadership.Follower) bool { return !p.Full() && c.leadership.InSync(p.ID(), now) })
}

// checkRoomInGroup returns an error if this leader has no room for n bytes, or would need a follower that has none.
func (c *Core) checkRoomInGroup(n int, now time.Time) error {
	if c.needsFullFollower(now) {
		c.leadership.ResumeTicks() // only heartbeats find out that there is room again
		return errFollowersFull
	}
	return c.Room(n)
}
