// Package repair decides whether a replica with a corrupt log votes, and how it gets an intact log. Core is pure: it takes events with
// a description of the replica, and returns effects, which partitions/repair.go carries out in their order.
//
// It must never let a replica vote that may have forgotten what it has acknowledged.
//
// # States
//
//	Voting ─── raft needs what is corrupt ─────────▶ Stopped ───── patched, or the log was fetched ─────▶ Voting
//	Voting ─── no patch, the others can do alone ──▶ Suspended ─── patched, or the log was fetched ─────▶ Voting
//	                                                 Suspended ─── a member campaigns ──▶ Resuming ─────▶ Voting
//	any ────── it can't be repaired in place ──────▶ GivingUp ──── that is durable ─────────────────────▶ Quarantined
//
// The way back to Voting always opens the log anew, as a restart does, and so judges what is left of the corruption again.
//
// # Rules
//
// A vote depends on the term, the earlier vote, the members, and the index and term of the last entry. It does not depend on the content
// of entries that are applied. So a replica with corruption only in these continues to vote, acknowledge and lead. It forgets nothing
// that raft counts on, and never sends or serves what is corrupt. With any other corruption it stops voting, since it could help to elect
// a leader that lacks committed entries. (One of two voters continues while its core runs, whose memory is intact.)
//
// Corrupt entries are requested by index and term. By raft's log matching, any replica that has the same term at that index, or at a
// later one, has the same entries. So it need not lead, and the patch restores exactly what was there (wal/patch.go).
//
// Each replica compacts on its own, and files of two replicas together could have a record without its tombstone. So a compacted log is
// fetched whole, as is one whose end or saved state is lost, or whose entries nobody has (whole.go). That replaces entries,
// so the replica must not acknowledge any from its request until the installation. If it is able to vote, it waits until the leader has a
// majority without it, and abandons the request when a member campaigns.
//
// # Files
//
//	core.go     the states, and the choice of the next step
//	effects.go  what the actor is asked to do
//	vote.go     suspends, resumes and gives up the vote
//	entries.go  requests single entries
//	whole.go    requests the whole log, and is the leader's memory of such requests
package repair
