package leadership

import (
	"io"
	"log"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// trio is three replicas that have only raft and a Core. Messages and pings take no time. Raft's election timers stand still, since they
// are random.
type trio struct {
	t       *testing.T
	now     time.Time
	members []*member
	// sessions are indexed by the node that is not an end of the link.
	sessions [4]session
	health   health
	lost     []string // types of messages
}

var places = []msg.Placed{{RaftID: 1, Node: 1}, {RaftID: 2, Node: 2}, {RaftID: 3, Node: 3}}

type session struct{ echo, ended time.Time }

func (*session) ID() uint64         { return 1 }
func (s *session) Echo() time.Time  { return s.echo }
func (s *session) Ended() time.Time { return s.ended }

type health struct {
	Unmonitored
	// All paths of the nodes in slow are faulty.
	slow, sick, stalled, overloaded []int
}

func (h *health) Fit(n msg.NodeID) bool        { return !slices.Contains(h.sick, int(n)) }
func (h *health) Stalled(n msg.NodeID) bool    { return slices.Contains(h.stalled, int(n)) }
func (h *health) Overloaded(n msg.NodeID) bool { return slices.Contains(h.overloaded, int(n)) }

func (h *health) Path(a, b msg.NodeID) msg.PathState {
	if a != b && (slices.Contains(h.slow, int(a)) || slices.Contains(h.slow, int(b))) {
		return msg.PathFaulty
	}
	return msg.PathSound
}

// member implements Replica.
type member struct {
	core   Core
	raft   *raft.RawNode
	log    *raft.MemoryStorage
	status raft.BasicStatus
	outbox []*raftpb.Message
}

func (m *member) Raft() *raft.RawNode               { return m.raft }
func (m *member) Elected() bool                     { return m.status.RaftState == raft.StateLeader }
func (m *member) Term() uint64                      { return m.status.GetTerm() }
func (m *member) Leader() uint64                    { return m.status.Lead }
func (m *member) Settled() bool                     { return m.TermAt(m.Commit()) == m.Term() }
func (m *member) Last() uint64                      { last, _ := m.log.LastIndex(); return last }
func (m *member) Commit() uint64                    { return m.status.GetCommit() }
func (m *member) TermAt(index uint64) uint64        { term, _ := m.log.Term(index); return term }
func (m *member) Shared() uint64                    { return 0 }
func (m *member) UpdateShared(time.Time)            {}
func (m *member) NeedsStore() bool                  { return false }
func (m *member) FollowsBurst(time.Time) bool       { return false }
func (m *member) Voters() Voters                    { return Voters{Incoming: []uint64{1, 2, 3}} }
func (m *member) OnlyMember() bool                  { return false }
func (m *member) HasStableMembers() bool            { return true }
func (m *member) NodeOf(id uint64) msg.NodeID       { return msg.NodeID(id) }
func (m *member) RememberSender(uint64, msg.NodeID) {}
func (m *member) Send(out *raftpb.Message)          { m.outbox = append(m.outbox, out) }

// newTrio returns a group that has just elected member 1.
func newTrio(t *testing.T, fortifies bool) *trio {
	g := &trio{t: t, now: time.Unix(1000, 0)}
	for _, at := range places {
		m := &member{log: raft.NewMemoryStorage()}
		g.must(m.log.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			Index: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: m.Voters().Incoming},
		}}))
		var err error
		m.raft, err = raft.NewRawNode(&raft.Config{
			ID: at.RaftID, ElectionTick: msg.ElectionTicks, HeartbeatTick: 1, Storage: m.log, MaxInflightMsgs: 8, MaxSizePerMsg: 1 << 10,
			CheckQuorum: true, PreVote: true, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		})
		g.must(err)
		m.core = New(Config{
			Self: at.RaftID, TickInterval: msg.Tick, Links: g.links(at.Node, fortifies), Health: &g.health, Promises: &Promises{},
			Logger: new(zerolog.Nop()),
		}, m)
		g.members = append(g.members, m)
	}
	g.ping()
	g.must(g.members[0].raft.Campaign())
	g.deliver()
	return g
}

func (g *trio) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *trio) session(a, b msg.NodeID) *session { return &g.sessions[1+2+3-a-b] }

func (g *trio) links(self msg.NodeID, fortifies bool) *Links {
	return &Links{
		Fortifies: func() bool { return fortifies },
		Echo:      func(to msg.NodeID) time.Time { return g.session(self, to).echo },
		Session: func(to msg.NodeID) Session {
			if s := g.session(self, to); s.ended.IsZero() {
				return s
			}
			return nil
		},
		Announce: func(n Notice) {
			if n.Release && n.Session.Ended().IsZero() {
				g.members[n.To-1].core.Promises.Release(n.From, n.Term, n.Number, g.now)
			}
		},
	}
}

func (g *trio) ping() {
	for a := msg.NodeID(1); a <= 3; a++ {
		if s := g.session(a, a%3+1); s.ended.IsZero() && g.health.Path(a, a%3+1) == msg.PathSound {
			s.echo = g.now
		}
	}
}

func (g *trio) isolate(node msg.NodeID) {
	for _, other := range []msg.NodeID{node%3 + 1, (node+1)%3 + 1} {
		*g.session(node, other) = session{ended: g.now}
		g.members[node-1].core.PeerDown(other, g.now)
		g.members[other-1].core.PeerDown(node, g.now)
	}
}

func (g *trio) tick() {
	g.now = g.now.Add(msg.Tick)
	g.ping()
	for _, m := range g.members {
		c := &m.core
		c.CheckPromises(g.now)
		c.CheckMembers(g.now)
		if c.NeedsTicks() && c.BeginTick(g.now) && m.Elected() {
			c.TickRaft(g.now)
			c.EndTick(g.now)
		}
		c.GiveWay()
		g.deliver()
	}
}

func (g *trio) deliver() {
	for slices.ContainsFunc(g.members, func(m *member) bool { return m.raft.HasReady() || len(m.outbox) > 0 }) {
		for _, m := range g.members {
			for _, out := range g.ready(m) {
				from, to := msg.NodeID(out.GetFrom()), &g.members[out.GetTo()-1].core
				arrives := g.session(from, msg.NodeID(to.Self)).ended.IsZero() && !slices.Contains(g.lost, out.GetType().String())
				if arrives && !to.Ignores(out, g.now) {
					g.must(to.Step(out, from, g.now))
				}
			}
		}
	}
}

func (g *trio) ready(m *member) (out []*raftpb.Message) {
	rd, c, led := m.raft.Ready(), &m.core, m.Elected()
	g.must(m.log.Append(rd.Entries))
	if len(rd.Entries) > 0 {
		c.NoteAppend(len(rd.Entries[0].GetData()) > 0, g.now)
	}
	if rd.SoftState != nil {
		c.NoteLeader(rd.Lead)
	}
	m.status = m.raft.BasicStatus()
	if m.Elected() && !led {
		c.Lead(places, g.now)
	} else if led && !m.Elected() {
		c.StepDown()
	}
	c.StampHeartbeats(rd.Messages, g.now)
	m.raft.Advance(rd)
	out, m.outbox = m.outbox, nil
	return append(out, slices.DeleteFunc(rd.Messages, func(sent *raftpb.Message) bool { return !c.CompleteMessage(sent) })...)
}
