package partitions

import (
	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/partitions/upload"
)

// Receive passes a message to the core. Idle then does what the core wants done.
func (r *replicaActor) Receive(c *actors.Context, m msg.Message) {
	if r.refuseOffline(c, m) || r.refuseWhileRecovering(m) || r.holdEarly(c, m) {
		return
	}
	r.handling = true
	r.beginStep()
	defer r.endStep()
	r.noteUse(c, m)
	r.dispatch(c, m)
	r.handling = false
}

// dispatch lists every message that an open partition handles.
func (r *replicaActor) dispatch(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *msg.Append:
		r.append(m)
		r.holdQueued(c)
	case *msg.Wait:
		r.waiters.add(m, &r.published)
	case *synced:
		r.durable(c, m)
	case *msg.DeleteRecords:
		r.core.DeleteRecords(m)
	case *msg.WriteMarkers:
		r.writeMarkers(c, m)
	case registered:
		r.core.Registered(m.question, m.err, c.Now())
	case *msg.Configure:
		r.configure(m)
	case *msg.Retain:
		r.retain(c)
	case *Step:
		r.step(c, m)
	case *transfer.Received:
		r.dispatchFileMessage(c, m.From, m.Message)
	case *fetched:
		r.finishFetch(c, m)
	case *planCleaning:
		r.planCleaning(c, m)
	case *changeLog:
		r.changeLog(m)
	case offersDue:
		r.checkOffers(c)
	case repairDue:
		r.runRepair(c, r.repair.RoundDue(r.condition(c)))
	case voteGivenUpDurable:
		r.runRepair(c, r.repair.VoteGivenUp(r.condition(c)))
	case damageFound:
		r.handleDamage(c)
	case *msg.Assign:
		r.assign(c, m)
	case *msg.RecoverUnsafe:
		r.recoverUnsafe(c, m)
	case *msg.InspectReplica:
		r.inspect(c, m)
	case *recovered:
		r.reopen(c, m)
	case *msg.Transfer:
		r.core.Transfer(m, c.Now())
	case *msg.DescribePartition:
		r.describe(m)
	case peerDown, peerGone, peerUp, newsHeard, sickLeader, promiseNews, membersDue:
		r.handleLinkChange(c, m)
	case campaignDue, electionTurn:
		r.handleCampaign(c, m)
	case tick:
		r.tick(c.Now())
	case idleDue:
		r.checkIdle(c)
	case retainIdle:
		r.applyRetention(c.Now())
		r.checkTimestamps(c.Now())
	case expiryDue:
		r.core.Expire(c.Now())
	case saved:
		r.finishSave(m)
	case commitsDue:
		r.commitsScheduled = false
		r.sendCommits()
	case tailDue:
		r.tailScheduled = false
		r.core.CheckTail(c.Now())
	case *finish:
		r.finishing = m
	case reopenLog:
		r.reopenLog(c)
	case *msg.ForkPartition:
		r.fork(c, m)
	case *msg.PinLog:
		r.pin(m)
	case *msg.AdvanceLogStart:
		r.advanceLogStart(c, m)
	case *msg.SurveyPartition:
		r.survey(c, m)
	case *msg.FindKey:
		r.core.FindKey(m)
	case keyStepDone:
		r.continueKeys(c, m)
	case *upload.Job, uploadRetryDue, *upload.Check, *msg.CheckObjects, *msg.ReportLocalStart, spaceLow:
		r.dispatchTiering(c, m)
	case forksDue: // Idle looks at them
	default:
		c.Log().Error().Type("message", m).Msg("a partition does not know this message")
	}
}

// dispatchTiering lists the messages about object storage.
func (r *replicaActor) dispatchTiering(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *upload.Job:
		r.finishUpload(c, m)
	case uploadRetryDue:
		r.core.RetryUpload()
	case *upload.Check:
		r.finishCheck(c, m)
	case *msg.CheckObjects:
		r.core.Suspect(m.Ranges)
		m.Answer(nil)
	case *msg.ReportLocalStart:
		r.core.NoteLocalStart(m, c.Now())
		m.Answer(nil)
	case spaceLow:
		r.core.FreeSpace()
	}
}

// dispatchFileMessage lists what other nodes send about this partition's files.
func (r *replicaActor) dispatchFileMessage(c *actors.Context, from msg.NodeID, m transfer.Message) {
	switch m := m.(type) {
	case transfer.FetchAbandoned:
		r.memberGaveUp(m.Member, m.Snapshot)
	case transfer.RepairRequest:
		r.repairMember(c, from, m)
	case transfer.LeaveRequest:
		r.grantLeave(c, from, m)
	case transfer.LeaveGranted:
		r.runRepair(c, r.repair.LeaveGranted(r.condition(c), m.Member))
	case transfer.VoteGivenUp:
		r.continueAlone(c, from, m.UpTo)
	case transfer.EntriesRequest:
		r.serveEntries(c, from, m)
	case transfer.EntriesData:
		r.acceptEntries(c, from, m)
	case transfer.ReliefRequest:
		r.grantRelief(c, from, m)
	case transfer.ReliefGranted:
		r.runRepair(c, r.repair.ReliefGranted(r.condition(c), m.Member, from, m.Term != 0))
	}
}
