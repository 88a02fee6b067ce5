// Package invariants asserts what the broker's own logic guarantees. A failed assertion panics with a *Failure. Package
// actors then logs the actor's state, and stops the actor for good.
//
// Cheap assertions are always on. Expensive ones are guarded by Enabled, and compile to nothing without the build tag
// invariants, which simulations and long tests set:
//
//	invariants.AtMost(c.applied, c.commit, "only committed entries are applied")
//	if invariants.Enabled {
//		c.producers.assertListed()
//	}
//
// An assertion is named by the sentence that must hold. One that holds allocates nothing. A failure contains that
// sentence and at most two integers, so it can't leak records or credentials.
//
// These are the rules for a new assertion:
//
//   - Only a bug in this release may trip it. What a client, a peer, a corrupt disk or stored data can cause is an error.
//   - It has no side effects, and the code after it does not depend on the panic: test/brokersim/mutants silences assertions to
//     show that the simulator's checkers find the same bugs.
//   - It needs the build tag if it takes more than constant time per request, or if it runs while committed entries are
//     applied. There, a wrong assertion would stop all replicas at the same entry.
//   - It runs on an actor's step. On any other goroutine, such as the syncer's, a panic ends the process.
//
// # What is asserted
//
// Where possible, assertions come in pairs: one where an invariant of ARCHITECTURE.md is established, and one where other code relies on
// it.
//
//   - Durability (partitions/replica/invariants.go). Votes and entries are durable before a message depends on them. acks=all succeeds only
//     for committed records, duplicates included. With the tag: A majority has synced each entry that a leader commits. A replica votes
//     once in a term, and its term never goes back.
//   - Offsets (also partitions/invariants.go, wal/invariants.go). Committed entries are never replaced. The high watermark never goes back,
//     stays before proposals, and lies within the log. With the tag: Entries are applied in order. Proposals, segments and a producer's
//     sequence numbers have no gaps.
//   - Leadership. A leader has voted for itself, and serves only after an entry of its term. Only a leader proposes, or holds uncommitted
//     state. With the tag: A lease ends before the election timeout.
//   - Log start, compaction (partitions/compaction/invariants.go). The log start never goes back, and files are deleted only below it. With
//     the tag: Compaction stays below the last stable offset and the saved state, and keeps offsets. A log is recorded as closed only after
//     a sync.
//   - Transactions in a partition. A partition is registered before it has records. The last stable offset never goes back, and stays
//     before open transactions. With the tag: Aborted transactions are listed before readers pass them. A producer with an open transaction
//     is never forgotten. No marker ends a later epoch.
//   - Outcomes (coordinator/txn/invariants.go). An outcome never changes. Markers are sent only after it, with a new epoch for
//     TransactionV2, and all are written before the transaction completes. With the tag: An open transaction keeps its producer and its
//     partitions.
//   - Coordinators (coordinator/statelog/actor_append.go, coordinator/group/invariants.go). A coordinator responds only for commits of its
//     own epoch. A partition has one owner in a group. With the tag: Offsets of a transaction wait for its marker. A group's indexes and
//     counts match its members.
//   - Metadata (coordinator/controller/invariants.go, coordinator/metadata/invariants.go). The controller decides on committed metadata
//     only. A joining node's raft id belongs to its directory. With the tag: Raft ids are never reused. Only committed records are applied.
//     The image is consistent, and never goes back.
//
// The other invariants have no assertion:
//
//   - One leader per epoch, equal logs on all replicas, leases that don't overlap, and one outcome in all partitions concern several nodes.
//     The simulator's checkers test them, and with power failures also what a disk holds after a sync, such as the withdrawal of a closed
//     log.
//   - Torn and corrupt logs, a second founding, another cluster's nodes, certificates, and the feature level concern input. They are
//     errors.
//   - Authorization before lookup, hints, the disk's reserve, pure cores and answered requests are properties of the code's structure.
//     Tests and test/lint check them.
//
// A failed assertion logs the actor's state and stops the actor until the node restarts (actors/assertions.go). A standby takes over its
// address and rejects requests. That of a partition keeps the replica offline, and its group elects another leader. That of a coordinator
// hands the leadership of its log to another node (coordinator/statelog/standby.go). That of the controller does so too, and still applies
// the metadata. In the simulator a failed assertion ends the run. test/brokersim/mutants reports which bugs an assertion catches
// before a checker does.
package invariants
