// Package txn coordinates transactions: it gives transactional ids their producer ids and epochs, knows which partitions
// a transaction has written to, and ends it in all of them with the same outcome (KIP-98, KIP-360, KIP-447, KIP-890).
//
// Transactional ids are distributed over the partitions of __transaction_state. The coordinator of an id is the actor of
// its partition on the node that leads it. Package statelog runs these actors; this package has the state machine.
//
//	             AddToTransaction            EndTransaction                 all markers written
//	Empty ───────────────────────▶ Ongoing ─────────────────▶ PrepareCommit ─────────────────▶ CompleteCommit
//	  ▲                             ▲    │   time-out, newer   PrepareAbort                    CompleteAbort
//	  │                             │    └─ producer, operator ──▲                              │  │
//	  │                             └───────────── AddToTransaction ────────────────────────────┘  │
//	  └──────────────────────────────────────────── InitTransactions ──────────────────────────────┘
//
// Kafka's states Dead and PrepareEpochFence don't occur here: an expired id is removed at once, and a fenced producer's
// transaction is aborted in the same step.
//
// The package guarantees the following:
//
//   - The outcome of a transaction is committed to the log before anybody hears of it, and it never changes.
//   - Every partition of an ended transaction gets its marker, unless its topic was deleted. Markers are repeated until
//     then, by the next coordinator if necessary.
//   - A producer with an old epoch changes nothing.
//   - Every request is answered, also while markers can't be written.
//
// While the markers of a transaction are being written, requests of the same transactional id wait here. Kafka answers
// CONCURRENT_TRANSACTIONS at once, and clients then pause for 20 to 100 ms. Here they get that answer only after
// maxWait.
//
// max.transactional.ids.per.coordinator limits new ids only. Those in the log are loaded and served whatever it says.
//
// A short transaction of one TransactionV2 producer waits for four syncs in a row: the registration, the records, the
// outcome and the markers. Nothing may precede the sync before it. Completing a transaction costs none of its own if the
// next one has been requested by then, as both records are appended together. Producers share syncs. The registrations of a
// wide transaction also share a record (add_merge.go).
//
// Reading order: core.go (events in, effects out), transaction.go (the state of an id), init.go, add.go, end.go (the
// three requests of a producer), markers.go, deadlines.go, waiting.go, describe.go and events.go. record.go shows the format
// of the records and replay.go reads them. coordinators.go runs one coordinator per replica and delivers what
// cores send. stats.go and meter.go count for the node's metrics. hold.go pauses commits for a restore point.
//
// # The path of a transaction
//
//  1. gateway/kafka/10_find_coordinator.go names the node that coordinates a transactional id: the leader of the id's partition of
//     __transaction_state. init.go gives the producer its id and epoch there, after it has aborted what an earlier producer left open.
//  2. The producer's first batch arrives like any other. partitions/replica/registration.go sets it aside and asks the coordinator, which
//     gateway/broker/route/router.go finds. add.go registers the partition, or verifies that an older client has done so. Batches of other
//     producers are not delayed.
//  3. The batch is appended, and opens the transaction in this partition (partitions/replica/producer_transactions.go). From then on the
//     last stable offset stays before it (partitions/replica/transactions.go).
//  4. Offsets that are committed with the transaction go to the group coordinator. It registers its partition of __consumer_offsets in the
//     same way (coordinator/group/registrations.go), and keeps the offsets pending (coordinator/group/transactions.go).
//  5. The producer commits or aborts. end.go writes the outcome, and answers once it is committed.
//  6. markers.go sends markers to the leaders of all registered partitions, and to group coordinators, until each has confirmed them. The
//     producer's next requests wait for that (waiting.go). A new coordinator starts with this step.
//  7. partitions/replica/markers.go writes the marker. When it is applied, the last stable offset advances, and an aborted transaction is
//     listed with the log's files (wal/aborted.go). A lost list is rebuilt from the log (wal/aborted_rebuild.go).
//  8. partitions/view.go shows read_committed consumers the records before the last stable offset, and which of them belong to aborted
//     transactions. Kafka clients leave these out themselves, and actors/msg/aborted.go does it for all other readers.
package txn
