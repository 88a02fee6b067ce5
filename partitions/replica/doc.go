// Package replica implements a replica of a partition as a pure state machine: a member of a raft group over a log, with
// high watermark, log start, leader epochs, idempotent producers and retention. A Core takes events and the time, and
// returns what has to be done. Package partitions has the actor that does it.
//
// The package promises that
//
//   - an acknowledged batch is committed, and appears once, in its producer's order, at the offset that was answered;
//   - offsets have no holes and never change their content;
//   - a State never shows more than what is committed;
//   - nothing below the last stable offset belongs to an open transaction, and the log knows all aborted ones up to there.
//
// The package must never look into records beyond their batch headers, except for transaction markers, and never start a
// goroutine, read a clock, or write a file. It reads the log through History. Other goroutines may use a Census
// and the lease in a State; everything else belongs to the goroutine that drives the Core.
//
// # How a Core is driven
//
// The owner of the log passes events to the core, and then does what the core returns, until that is nothing. Without
// error handling:
//
//	core, _ := replica.New(replica.Config{Spec: spec, Log: log}, now)
//	if core.OnlyMember() {
//		core.Campaign() // no other member can lead, so there is nothing to wait for
//	}
//	for event := range events {
//		switch e := event.(type) {
//		case *msg.Append:
//			core.Append(e) // only queues it: waiting requests are proposed together
//		case *msg.DeleteRecords:
//			core.DeleteRecords(e)
//		case *msg.WriteMarkers:
//			core.WriteMarkers(e, now)
//		case registered: // from a transaction coordinator: the answer to one of Ready's Registrations
//			core.Registered(e.question, e.err, now)
//		case fromMember: // a raft message from another member of the group
//			core.Step(e.message, e.node, now)
//		case durable: // from the syncer: how many of the requested syncs are complete
//			core.Durable(e.syncs)
//		case tick: // only while the core is Ticking
//			core.Tick(now)
//		case *msg.Retain:
//			core.Retain(now)
//		}
//		if moreEventsWait {
//			continue
//		}
//		drain()
//		load(core.AdvanceKeys(now)) // nil unless requests wait for a key index; ends with core.KeysLoaded
//		for core.CanPropose() {
//			core.Propose(now)
//			drain()
//		}
//		if core.Tiered() {
//			next := core.AdvanceUpload(now, random) // nil unless one is due
//			drain()
//			upload(next) // ends with core.UploadDone or core.UploadFailed
//		}
//		core.Leadership().AnnounceCommits(now)
//		watch(core.Leadership().Outstanding()) // calls core.CheckMembers when that is due
//	}
//
//	func drain() {
//		for core.HasReady() {
//			rd, _ := core.Ready(now)
//			transport.Send(rd.Messages) // first, so that the followers' disks work while ours does
//			if rd.First <= log.LastIndex() {
//				log.TruncateBack(rd.First - 1)
//			}
//			log.Append(rd.First, rd.Frames) // the one blocking write, with a log.Roll before each of rd.RollBefore
//			log.AddAborted(rd.Aborted...)
//			askCoordinators(rd.Registrations)
//			if rd.Sync == replica.SyncNow {
//				log.Sync(rd.HardState, reportDurable)
//			} else if rd.Sync == replica.SyncLater {
//				log.SyncLater(rd.HardState)
//			}
//			if rd.Roll {
//				log.Roll()
//			}
//			log.SaveState(rd.StateIndex, rd.State, reportSaved) // core.Saved(rd.StateIndex), or core.SaveFailed()
//			log.DropHead(rd.DropBelow)
//			log.DropBefore(rd.DropBefore)
//			core.Written()
//		}
//		publish(core.State(now), log.Reader())
//		core.Answer() // after publishing, so that a client can read what its answer refers to
//	}
//
// # From an Append to its answer
//
//	append.go     gathers waiting requests into one frame, checks epochs and sequences, and stamps offsets and leader
//	              epoch
//	proposals.go  keeps the proposed frame, and the requests that wait for its commit
//	conditions.go checks the conditions of conditional writes; keys.go has the key index loaded, and serves lookups
//	lend.go       lets raft hold a frame without a copy
//	ready.go      gets the frame back from raft, to be written here and sent to the other members, which acknowledge it
//	              once it is durable
//	alone.go      takes the place of raft at a leader without other members
//	commits.go    holds news of a commit back for a moment, so that it can travel with the next entries
//	apply.go      handles the commit: advances the high watermark, completes requests, settles producers
//	invariants.go asserts what leaves the core, against an independent record of what is durable
//
// # Transactions
//
//	transactions.go           what a transaction is in a partition, and the last stable offset
//	registration.go           makes sure that a transaction's coordinator knows of this partition before its first batch
//	                          is appended
//	producer_transactions.go  the transaction of a producer, and which markers may end it
//	markers.go                writes and applies markers
//
// # Tiered storage
//
//	remote.go            the committed manifest, and its recovery; remote_format.go encodes it
//	upload.go            what a leader uploads and when, and which result it may commit
//	remote_retention.go  retention of objects, and disabling
//	local_retention.go   which uploaded files a replica drops, and which it offers to a new one
//	remote_move.go       keeps a replica in its group until the objects of its files are checked
//	remote_idle.go       when a closed log has to be opened for any of this
//	remote_fork.go       the objects that a fork inherits
//	remote_compacted.go  keeps deleted keys deleted in a log that was compacted before
//
// # A group and its members
//
//	members.go     the members and their nodes, which change by committed entries only
//	move.go        changes the members to those that the node assigns
//	leadership.go  calls package leadership, which owns the lease, promises, ticking and resigning
//	peers.go       the ISR, and the progress of members as clients see it
//	joining.go     keeps a new voter out of the ISR until the others know of its vote
//	transfer.go    leadership transfer, also before a node stops; drain.go lets the successor catch up first in a drain
//	tail.go        lets a tail send all records before a transfer or a stop
//	health.go      leaders on sick nodes step aside
//	space.go       what a follower does while its disk is full
//	elect.go       who campaigns when a leader's node is lost
//	ballot.go      how long an election may take before the next one
//	yield.go       which of two voters goes on if their campaigns cross
//	compact.go     how far a replica may compact its log
//	idle.go        closes an idle replica without other members, and has it lead in the same term again
//	owner.go       which replica a log belongs to, and whether it was written without syncs
//	quarantine.go  quarantines a replica that may have forgotten what it acknowledged
//	pair.go        lets the healthy one of two voters continue without the other
//	fork.go        partitions that begin with the records of others
//	unsafe.go      an operator's last resort when the majority is lost
//
// # What recovery does
//
// The saved state (state.go) is that of a committed entry. Raft starts after that entry, and returns the following
// ones as they are found to be committed; their batch headers bring producers and log start up to date. The only voter
// of a group finds out what is committed by electing itself. If its log was closed while it led alone, all of the log is
// committed: then it applies the same entries without raft (idle.go). There is no other way of recovery, and no special
// one for a single node.
package replica
