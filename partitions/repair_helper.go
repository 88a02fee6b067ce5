package partitions

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
)

// patchBytes is how many bytes of entries one response carries, unless a single entry is larger.
const patchBytes = 1 << 20

// serveEntries responds to a request for entries. A quarantined replica has none: an offline repair may have replaced them.
func (r *replicaActor) serveEntries(c *actors.Context, from msg.NodeID, m transfer.EntriesRequest) {
	response := transfer.EntriesData{First: m.First, Anchor: m.Anchor, Term: m.Term}
	if r.patcher != nil && !r.core.Quarantined() {
		var err error
		if response.Data, err = r.patcher.Entries(m.EntryRange, patchBytes); err != nil {
			c.Log().Debug().Err(err).Int32("to", from).Msg("entries that are corrupt on another node can't be sent")
		}
	}
	if r.host.files.Send(from, r.spec.ID, response) {
		r.host.files.Reserve(c.Now(), len(response.Data)) // moves make up for it
	}
}

// grantRelief responds if the group can do without a corrupt member.
func (r *replicaActor) grantRelief(c *actors.Context, from msg.NodeID, m transfer.ReliefRequest) {
	response := transfer.ReliefGranted{Member: m.Member}
	if r.core.Leads() {
		response.Term = r.log.HardState().Term
	}
	if r.core.CanRelieve(m.Member, c.Now()) {
		r.host.files.Send(from, r.spec.ID, response)
	}
}

// grantLeave responds if this replica can continue without the corrupt one of two voters.
func (r *replicaActor) grantLeave(c *actors.Context, from msg.NodeID, m transfer.LeaveRequest) {
	r.drain(c)
	if r.core.CanContinueAlone(from, m.Member) {
		r.host.files.Send(from, r.spec.ID, transfer.LeaveGranted(m))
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
		r.core.MemberOffline(from, c.Now())
		r.leaveDamagedLeader(c, from)
		return
	}
	end = r.offers.repairs.Note(m.Member, m.Number, r.log.HardState().Term, end, c.Now())
	if r.core.Applied() < end {
		return
	}
	s, err := r.offer(end)
	if err != nil {
		return
	}
	data := *r.offers.data
	data.request = m.Number
	message := r.core.SnapshotMessage(m.Member, &raftpb.Snapshot{Metadata: s.GetMetadata(), Data: data.encode()})
	r.recordSentSnapshot(c, message)
	if t := r.host.o.Transport; t != nil {
		t.Send(from, r.spec.ID, []*raftpb.Message{message})
	}
}

// leaveDamagedLeader makes a follower look for another leader when its own one reports that it is damaged. In a
// group without ticks it would not notice that otherwise.
func (r *replicaActor) leaveDamagedLeader(c *actors.Context, from msg.NodeID) {
	if !r.core.Elected() {
		r.core.PeerDown(from, c.Now())
		r.scheduleCampaign(c, r.core.PeerGone(from))
	}
}
