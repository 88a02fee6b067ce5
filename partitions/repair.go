package partitions

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
)

// repairState is what a replica does about corruption in its open log. The package documentation has the rules.
type repairState struct {
	patcher *wal.Patcher // nil if the log has no files
	patching
	rounds int // of requests, since the log was opened
	// stopped: the replica has stopped voting. suspendedAt is when, if it could have continued.
	stopped     bool
	suspendedAt time.Time
	// votesUntil is the time before which it does not suspend its vote again.
	votesUntil time.Time
}

// repairDue reminds a damaged replica to ask again.
type repairDue struct{}

func (repairDue) Bytes() int { return 0 }

// damageFound notifies the actor that a reader has found damage in the log.
type damageFound struct{}

func (damageFound) Bytes() int { return 0 }

// EnablePatches lets replicas send the messages that nodes know from metadata.HealthLevel on.
func (h *Host) EnablePatches() { h.patches.Store(true) }

// Corrupt lists the partitions whose logs here have known corruption, in order. Its cost depends only on their number.
func (h *Host) Corrupt() (all []msg.TopicPartition) {
	h.corrupt.Range(func(id, p any) bool {
		if current, _ := h.partitions.Load(id); current == p {
			all = append(all, id.(msg.TopicPartition))
		} else {
			h.corrupt.CompareAndDelete(id, p)
		}
		return true
	})
	slices.SortFunc(all, msg.TopicPartition.Compare)
	return all
}

// watchDamage has the actor notified of damage in a log that was just opened: what was known before, and what readers find.
func (r *replicaActor) watchDamage(c *actors.Context) {
	r.repair = repairState{}
	if l := r.log.Files(); l != nil {
		self := c.Self()
		l.OnDamage(func(wal.Damage) {
			_ = self.Post(damageFound{}) // a stopped actor finds it again
		})
		r.repair.patcher = l.Patcher()
	}
	r.assessDamage()
}

// assessDamage describes the log's corruption, and updates what the disk and the host know of it.
func (r *replicaActor) assessDamage() wal.Corruption {
	found := wal.Corruption{Structural: true}
	if r.repair.patcher != nil {
		found = r.repair.patcher.Assess()
	}
	if len(r.log.Damage()) > 0 {
		r.host.corrupt.Store(r.spec.ID, r.hosted)
	} else if _, was := r.host.corrupt.LoadAndDelete(r.spec.ID); was {
		r.host.counters.repairs.Add(1)
		r.reportLogChange()
	}
	return found
}

// toleratesDamage is replica.Config.Tolerates.
func (r *replicaActor) toleratesDamage(applied uint64) bool {
	found := r.assessDamage()
	return !r.repair.stopped && !found.Structural && found.Last <= applied
}

// handleDamage handles damageFound.
func (r *replicaActor) handleDamage(c *actors.Context) {
	r.core.SaveState() // so that a restart need not replay the corrupt entries
	r.drain(c)
	r.requestRepair(c)
}

func (r *replicaActor) retryRepair(c *actors.Context) {
	r.repairScheduled = false
	r.repair.rounds++
	r.repair.nextRound()
	r.requestRepair(c)
}

// requestRepair takes the next step towards an intact log. If this replica, or an earlier one on this node, has given up its vote, it
// notifies the other members of that.
func (r *replicaActor) requestRepair(c *actors.Context) {
	found := r.assessDamage()
	if r.host.files == nil || r.givingUpVote {
		return
	}
	gone := r.core.GivenUpTo()
	damaged := !r.core.Quarantined() && (r.core.Damage() != nil || len(r.log.Damage()) > 0)
	if (gone != 0 || damaged) && !r.repairScheduled {
		r.repairScheduled = true
		c.After(r.host.ticks(repairTicks), repairDue{})
	}
	if gone != 0 {
		r.notifyHelpers(transfer.VoteGivenUp{UpTo: gone})
	}
	if damaged && !r.core.OnlyMember() {
		r.repairLog(c, found.Holes)
	}
}

// repairLog requests the corrupt entries, or else the whole log.
func (r *replicaActor) repairLog(c *actors.Context, holes []*wal.Hole) {
	if r.core.Damage() == nil && r.core.Dispensable() && !r.toleratesDamage(r.core.Applied()) {
		r.stopVoting(c)
	}
	votes, patching := r.core.Damage() == nil, r.requestEntries(c, holes)
	switch {
	case patching && votes:
	case patching:
		r.notifyHelpers(transfer.RepairRequest{}) // as disownFollower does
	case !votes && r.repair.patcher != nil && r.repair.patcher.Patched():
		r.rejoin(c)
	case !votes:
		r.requestLog(c)
		if r.incoming.cramped && r.host.patches.Load() {
			r.notifyHelpers(transfer.ReliefRequest{Member: r.spec.Self})
		}
	case !r.core.Dispensable():
		r.askToLeave()
	case r.host.patches.Load():
		r.notifyHelpers(transfer.ReliefRequest{Member: r.spec.Self})
	default:
		r.suspendVote(c)
	}
}

// ready returns the core's Ready. Raft panics when it can't read the entries that it has to apply. If the log is
// damaged, ready returns that as an error.
func (r *replicaActor) ready(now time.Time) (rd replica.Ready, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer func() {
		if damage := r.log.Damage(); len(damage) > 0 {
			if raised := recover(); raised != nil {
				rethrowAssertion(raised)
				err = fmt.Errorf("applying what the log holds: %v", raised)
			}
		}
	}()
	return r.core.Ready(now)
}

// stopForRepair takes a replica whose core has failed out of its group if its log is damaged, and reports whether it did.
func (r *replicaActor) stopForRepair(c *actors.Context) bool {
	r.assessDamage()
	if r.host.files == nil || r.core.Damage() != nil || len(r.log.Damage()) == 0 || r.core.OnlyMember() {
		return false
	}
	r.stopVoting(c)
	r.requestRepair(c)
	return true
}

// stopVoting replaces the core with one that neither votes nor acknowledges.
func (r *replicaActor) stopVoting(c *actors.Context) {
	r.repair.stopped = true
	if err := r.reopenCore(c); err != nil {
		r.fail(c, fmt.Errorf("opening the corrupt log %s: %w", r.spec.ID, err))
	}
}

// reopenCore replaces a core that can't continue with its log.
func (r *replicaActor) reopenCore(c *actors.Context) error {
	core, err := r.newCore(c)
	if err != nil {
		return err
	}
	r.core.Abort(core.Damage())
	r.core.Answer()
	r.mu.Lock()
	r.core = core
	r.mu.Unlock()
	r.synced = newSynced(c.Self()) // syncs that were requested until now concern the old core
	return nil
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

// acceptRelief handles that response. A leader makes way for the intact member, which can then send it the log.
func (r *replicaActor) acceptRelief(c *actors.Context, from msg.NodeID, m transfer.ReliefGranted) {
	r.assessDamage()
	switch {
	case m.Member != r.spec.Self || r.core.Quarantined() || len(r.log.Damage()) == 0:
	case r.core.Elected():
		r.core.Transfer(&msg.Transfer{To: from, Completion: msg.Completion{Done: func(error) {}}}, c.Now())
	case m.Term == 0: // only a leader knows whether the others have a majority
	case r.core.Damage() == nil:
		r.suspendVote(c)
	case r.incoming.cramped && r.incoming.order == nil:
		c.Log().Warn().Msg("there is no space for a second copy of the corrupt log: a new replica takes the place of this one")
		r.giveUpVote(c)
		r.core.HeardLeader(c.Now())
	}
}

// suspendVote has a replica that is able to vote fetch the whole log.
func (r *replicaActor) suspendVote(c *actors.Context) {
	if c.Now().Before(r.repair.votesUntil) {
		return
	}
	r.repair.suspendedAt = c.Now()
	r.stopVoting(c)
	r.requestLog(c)
}

// resumeVote ends a suspension when another member campaigns, as it may need this vote. The first election is the one that the
// suspension of a leader causes.
func (r *replicaActor) resumeVote(c *actors.Context, m *raftpb.Message) {
	since := r.repair.suspendedAt
	if m.GetType() != raftpb.MsgPreVote || since.IsZero() || r.core.Quarantined() || c.Now().Sub(since) < r.host.ticks(msg.ElectionTicks) {
		return
	}
	r.rejoin(c)
	r.repair.votesUntil = c.Now().Add(r.host.ticks(pauseTicks))
}

// rejoin recovers the replica from its log, as a restart would. It may acknowledge entries from now on, so it must not install a
// snapshot that it has requested before.
func (r *replicaActor) rejoin(c *actors.Context) {
	r.closeForReopen(msg.Errorf(kerr.NotLeaderForPartition, "partition %s of %s is being opened; try again", r.spec.ID, r.spec.Topic))
	r.host.files.StopFetching(r.spec.ID)
	r.incoming = incomingSnapshot{}
	if err := r.open(c); err != nil {
		r.fail(c, err)
	}
	r.expectElection(c, r.core.Opened())
}
