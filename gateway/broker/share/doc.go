// Package share serves share groups: it hands the records of this node's partitions to their members, under locks, for every protocol.
//
// A node has one actor for each group that reads there. It runs a gateway/broker/queue for each partition that the node leads, loads its
// state from the group's coordinator on first use, and drops it when nobody has asked for a while. So a queue costs nothing while it
// is not used.
//
//	Kafka's ShareFetch and ShareAcknowledge ─────────────▶ Shares.Serve ──▶ the group's actor ──▶ reads the log's view
//	NATS, HTTP ──▶ Take, Acknowledge ──▶ send, on any node ──╯                   ├──▶ saves states at the coordinator
//	                                                                             ╰──▶ appends dead letters
//
// Guarantees:
//
//   - An acknowledgement is confirmed only when the coordinator has committed a state that contains it.
//   - Loading a state fences its previous owner, whose acknowledgements fail from then on. Records are acquired only within the
//     leader's lease, and for a member's first request only after the coordinator has confirmed the ownership. So a confirmed record
//     never comes again, and a reset takes effect at once.
//   - A dead letter is committed before its record is finished, so it is written at least once.
//
// The log may change under a queue. Records that retention or compaction have removed are finished without a delivery, the former as lost,
// and their dead letters have no copy. Markers are never delivered, nor are aborted records with read_committed. If the log has lost its
// end, the state is cut there. A fork or a restored topic has another id, and so no state.
//
// Reading order: request.go, shares.go, actor.go, then acks.go, fetch.go, turns.go, partition.go, log.go, decoding.go, trim.go,
// blocked.go, sync.go, start.go, handover.go and dead_letters.go. For workers without a Kafka client: workers.go, take.go, rotation.go,
// interrupt.go, receipts.go, remote.go.
//
// retention.go stands apart: it deletes the records that all groups have finished.
//
// # The path of a job
//
//  1. A member of a share group sends gateway/kafka/78_share_fetch.go to a partition's leader. A worker of NATS or HTTP asks any node, and
//     take.go asks the leaders for it.
//  2. There the group's actor loads the partition's state from the group coordinator (sync.go), which fences the previous owner
//     (coordinator/group/share_states.go). It reads the log's view (log.go), and gateway/broker/queue/acquire.go locks the member's part of
//     the records.
//  3. An acknowledgement changes the queue at once. The actor saves what has changed in each partition in __consumer_offsets, with
//     one request in flight, and responds when that is committed. Locks are saved only when a partition is closed (handover.go), so a
//     crash has their records delivered again.
//  4. A record that is given up stays unfinished until its dead letter is committed (dead_letters.go).
//
// # Rare cases
//
// A node can't see that a plain NATS request has timed out, so of the waiting takes of one worker it serves the newest first.
//
// One coordinator saves all acknowledgements of a group, so they pause when its node fails. The pause grows with the part of
// __consumer_offsets that is not compacted yet.
package share
