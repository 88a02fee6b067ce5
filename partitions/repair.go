package partitions

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/repair"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
)

// repairDue reminds a damaged replica to ask again.
type repairDue struct{}

func (repairDue) Bytes() int { return 0 }

// damageFound notifies the actor that a reader has found damage in the log.
type damageFound struct{}

func (damageFound) Bytes() int { return 0 }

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
	if l := r.log.Files(); l != nil {
		self := c.Self()
		l.OnDamage(func(wal.Damage) {
			_ = self.Post(damageFound{}) // a stopped actor finds it again
		})
		r.patcher = l.Patcher()
	}
	r.assessDamage()
}

// assessDamage describes the log's corruption, and updates what the disk and the host know of it.
func (r *replicaActor) assessDamage() wal.Corruption {
	found := wal.Corruption{Structural: true}
	if r.patcher != nil {
		found = r.patcher.Assess()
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
	return r.repair.Tolerates(r.assessDamage(), applied)
}

// handleDamage handles damageFound.
func (r *replicaActor) handleDamage(c *actors.Context) {
	r.core.SaveState() // so that a restart need not replay the corrupt entries
	r.drain(c)
	r.requestRepair(c)
}

// condition describes the replica for an event of its repair.
func (r *replicaActor) condition(c *actors.Context) repair.Replica {
	found := r.assessDamage() // first, as it forgets corruption that has left the log
	now := c.Now()
	return repair.Replica{
		Now: now, Corrupt: len(r.log.Damage()) > 0, Found: found, Size: r.log.Size(),
		Votes: r.core.Damage() == nil, Quarantined: r.core.Quarantined(), Elected: r.core.Elected(),
		OnlyMember: r.core.OnlyMember(), Dispensable: r.core.Dispensable(),
		Self: r.spec.Self, Applied: r.core.Applied(), GivenUpTo: r.core.GivenUpTo(), Helpers: r.core.Helpers(),
		Fetching: r.incoming.order != nil, FetchPaused: now.Before(r.incoming.pausedUntil),
		Patched: r.patcher != nil && r.patcher.Patched(),
	}
}

// requestRepair takes the next step towards an intact log.
func (r *replicaActor) requestRepair(c *actors.Context) {
	r.runRepair(c, r.repair.Check(r.condition(c)))
}

// runRepair carries out the effects of an event.
func (r *replicaActor) runRepair(c *actors.Context, effects []repair.Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case repair.ScheduleRound:
			c.After(e.After, repairDue{})
		case repair.StopVoting:
			r.stopVoting(c)
		case repair.Rejoin:
			r.rejoin(c)
		case repair.GiveUpVote:
			r.giveUpVote(c, e.Cause)
		case repair.TransferLeadership:
			r.core.Transfer(&msg.Transfer{To: e.To, Completion: msg.Completion{Done: func(error) {}}}, c.Now())
		case repair.ReportFetch:
			c.Log().Error().Err(r.core.Damage()).
				Msg("the partition is corrupt here: this replica stops voting and fetches the log from its leader")
		case repair.RequestEntries:
			sent := r.host.files.Send(e.From, r.spec.ID, transfer.EntriesRequest{EntryRange: e.Range})
			r.runRepair(c, r.repair.EntriesRequested(e, sent))
		case repair.RequestLog:
			r.notifyHelpers(transfer.RepairRequest{Number: e.Number, Member: r.spec.Self, Term: r.log.HardState().Term})
		case repair.RequestLeave:
			r.notifyHelpers(transfer.LeaveRequest{Member: r.spec.Self})
		case repair.RequestRelief:
			r.notifyHelpers(transfer.ReliefRequest{Member: r.spec.Self})
		case repair.DisownFollowers:
			r.notifyHelpers(transfer.RepairRequest{})
		case repair.AnnounceVoteGivenUp:
			r.notifyHelpers(transfer.VoteGivenUp{UpTo: e.UpTo})
		}
	}
}

func (r *replicaActor) notifyHelpers(m transfer.Message) {
	for _, node := range r.core.Helpers() {
		if node != r.host.o.Node {
			r.host.files.Send(node, r.spec.ID, m)
		}
	}
}

// acceptEntries patches the hole that a response is for, if that is still there.
func (r *replicaActor) acceptEntries(c *actors.Context, from msg.NodeID, m transfer.EntriesData) {
	holes := r.assessDamage().Holes
	i := slices.IndexFunc(holes, func(h *wal.Hole) bool { return h.First == m.First && h.Anchor == m.Anchor && h.Term == m.Term })
	if i < 0 {
		return
	}
	if len(m.Data) == 0 {
		r.runRepair(c, r.repair.PatchFailed(r.condition(c)))
	} else if err := r.patcher.Patch(holes[i], m.Data); err != nil {
		c.Log().Warn().Err(err).Int32("from", from).Msg("corrupt entries could not be replaced; it is tried again")
		r.runRepair(c, r.repair.PatchFailed(r.condition(c)))
	} else {
		c.Log().Info().Uint64("index", m.First).Int("bytes", len(m.Data)).Int32("from", from).
			Msg("corrupt entries were replaced with those of another replica")
		notBefore := c.Now().Add(r.host.files.Reserve(c.Now(), len(m.Data)))
		r.host.scrubSoon(scrubRange{r.spec.ID, holes[i].Offset, holes[i].FileEnd}) // damage hides what follows it in its file
		r.runRepair(c, r.repair.Patched(r.condition(c), notBefore))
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
	effects := r.repair.Failed(r.condition(c))
	r.runRepair(c, effects)
	return len(effects) > 0
}

// stopVoting replaces the core with one that neither votes nor acknowledges.
func (r *replicaActor) stopVoting(c *actors.Context) {
	if err := r.reopenCore(c); err != nil {
		r.fail(c, fmt.Errorf("opening the corrupt log %s: %w", r.spec.ID, err))
	}
	r.runRepair(c, r.repair.VoteStopped(r.condition(c)))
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

// voteGivenUpDurable notifies the actor that it is durable that the replica has given up its vote.
type voteGivenUpDurable struct{}

func (voteGivenUpDurable) Bytes() int { return 0 }

// giveUpVote quarantines the replica, now and after each start. Once that is durable, the other members are notified.
func (r *replicaActor) giveUpVote(c *actors.Context, why repair.Cause) {
	switch why {
	case repair.Leaving:
		c.Log().Error().Str("file", r.log.Damage()[0].File).
			Msg("the partition is corrupt here: this replica gives up its vote, and leaves the partition to the other one")
	case repair.Cramped:
		c.Log().Warn().Msg("there is no space for a second copy of the corrupt log: a new replica takes the place of this one")
	}
	r.recordOwner(replica.Ready{Owner: &wal.Owner{Replica: r.spec.Self, Forgot: true}})
	self := c.Self()
	r.log.Sync(nil, func(err error) {
		if err == nil { // a sync that fails ends the node
			_ = self.Post(voteGivenUpDurable{})
		}
	})
	if err := r.reopenCore(c); err != nil {
		r.fail(c, err)
	}
	if why == repair.Cramped { // a leader has granted it, and can replace the replica
		r.core.HeardLeader(c.Now())
	}
}
