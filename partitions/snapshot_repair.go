package partitions

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
)

// A replica whose log can't be patched fetches all of it (repair.go), and neither votes nor acknowledges meanwhile. It keeps what it
// has, and asks the other members for the log until it has an intact one:
//
//	member   asks all others, with a number of its own, every repairTicks ticks
//	leader   notes the end of its log when it first gets that number; once it has applied everything up to there, it
//	         offers its log to the member, with a snapshot that carries the number
//	member   takes that snapshot, and no other
//
// Whatever the member has acknowledged, to this leader or to an earlier one, lies before the end that the leader has
// noted: the member has acknowledged nothing since. So with this snapshot it forgets nothing, and may vote again.

// memberRepair is what a leader knows of a member's request.
type memberRepair struct {
	number, term uint64 // term is the leader's own
	end          uint64 // index of the last entry when the number first came in that term
	last         time.Time
}

// requestLog asks all other members for the log, unless an answer is being fetched. The replica must have stopped voting.
func (r *replicaActor) requestLog(c *actors.Context) {
	if r.incoming.repair == 0 {
		c.Log().Error().Err(r.core.Damage()).
			Msg("the partition is corrupt here: this replica stops voting and fetches the log from its leader")
		r.incoming.repair = uint64(c.Now().UnixNano())
	}
	if r.incoming.order == nil && !c.Now().Before(r.incoming.pausedUntil) {
		r.notifyHelpers(transfer.RepairRequest{Number: r.incoming.repair, Member: r.spec.Self, Term: r.log.HardState().Term})
		r.askToLeave()
	}
}

// askToLeave asks whether this damaged replica may leave the partition to the other one of two voters. It asks all
// helpers, as it may not know who the voters are.
func (r *replicaActor) askToLeave() {
	r.notifyHelpers(transfer.LeaveRequest{Member: r.spec.Self})
}

func (r *replicaActor) notifyHelpers(m transfer.Message) {
	for _, node := range r.core.Helpers() {
		if node != r.host.o.Node {
			r.host.files.Send(node, r.spec.ID, m)
		}
	}
}

// grantLeave responds if this replica can continue without the corrupt one of two voters.
func (r *replicaActor) grantLeave(c *actors.Context, from msg.NodeID, m transfer.LeaveRequest) {
	r.drain(c)
	if r.core.CanContinueAlone(from, m.Member) {
		r.host.files.Send(from, r.spec.ID, transfer.LeaveGranted(m))
	}
}

func (r *replicaActor) acceptLeave(c *actors.Context, m transfer.LeaveGranted) {
	if m.Member == r.spec.Self && !r.core.Quarantined() && len(r.log.Damage()) > 0 {
		c.Log().Error().Str("file", r.log.Damage()[0].File).
			Msg("the partition is corrupt here: this replica gives up its vote, and leaves the partition to the other one")
		r.giveUpVote(c)
	}
}

// leaveDamagedLeader makes a follower look for another leader when its own one reports that it is damaged. In a
// quiesced group it would not notice that otherwise.
func (r *replicaActor) leaveDamagedLeader(c *actors.Context, from msg.NodeID) {
	if !r.core.Elected() {
		r.core.PeerDown(from, c.Now())
		r.scheduleCampaign(c, r.core.PeerGone(from))
	}
}

// repairMember offers the log to a damaged member, once everything that the member may have acknowledged is applied
// here.
func (r *replicaActor) repairMember(c *actors.Context, from msg.NodeID, m transfer.RepairRequest) {
	if r.core.Damage() != nil {
		return
	}
	end, ok := r.core.RepairIndex(m.Member, m.Term)
	if !ok {
		r.leaveDamagedLeader(c, from)
		return
	}
	if r.offers.repairs == nil {
		r.offers.repairs = map[uint64]memberRepair{}
	}
	asked := r.offers.repairs[m.Member]
	if term := r.log.HardState().Term; asked.number != m.Number || asked.term != term {
		asked = memberRepair{number: m.Number, term: term, end: end}
	}
	asked.last = c.Now()
	r.offers.repairs[m.Member] = asked
	if r.core.Applied() < asked.end {
		return
	}
	s, err := r.offer(asked.end)
	if err != nil {
		return
	}
	data := *r.offers.data
	data.request = asked.number
	message := r.core.SnapshotMessage(m.Member, &raftpb.Snapshot{Metadata: s.GetMetadata(), Data: data.encode()})
	r.recordSentSnapshot(c, message)
	if t := r.host.o.Transport; t != nil {
		t.Send(from, r.spec.ID, []*raftpb.Message{message})
	}
}
