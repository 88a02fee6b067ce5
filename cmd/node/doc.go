// Package node assembles one node from the other packages: it opens the data directory, starts the actors, follows the
// cluster's metadata, runs the partitions that the metadata assigns to this node, and opens the listeners for clients.
//
// A data directory is only used by the node that it belongs to. A node that can no longer trust its disk ends at once. With
// several data directories on different disks, that holds for the first one, and the others go offline with their partitions.
// A clean stop responds to in-flight requests, and disconnects clients that take too long, before it closes the logs. The node makes no
// decisions about the cluster: the controller does, and the node carries them out.
//
// Beside the wiring, the package keeps what needs several parts of a running node:
//
//   - its options and their checks, with those of security (refusals.go), its listeners, and the addresses that the bus dials (routes.go);
//   - the steps of the start and the stop, with the wait for a cluster (joining.go), the first users (users.go), and the exit of a
//     node whose replica of the metadata log was replaced (stale_replica.go);
//   - readiness (ready.go), and the reports of partitions to the controller (reports.go).
//
// The packages below this one don't know the Node:
//
//	datadir       the files of a data directory
//	joining       the requests between nodes without a link
//	declared      compares configured users with stored ones
//	health        collects the faults of the node and its cluster
//	metrics       the Prometheus metrics, and the console's throughput
//	replicas      makes the partitions follow the metadata
//	restore       brings topics back from restore points
//	certs         the certificates of all listeners, and whether they will still work
//	probes        checks the identity providers and the seeds
//	disks         frees and balances the space of the data directories
//	objectstore   verifies, checks and replaces the store of tiered storage
//
// A node starts in this order, and stops in the opposite one:
//
//	listeners bound      their ports are part of the registration; clients wait in the backlog
//	directories          identity checked or created, stores opened and locked
//	actors               the metadata log's partition, the controller
//	image                applied up to the registration of this start; partitions of this node started
//	listeners served     clients are answered
//
// # What nodes tell each other outside raft
//
// Any of it can be lost or late, so each kind has a way to become right again. Only the bus's own state needs the routes.
//
//	leaders and ISRs        numbered, with a heartbeat and a snapshot after a gap (actors/network/leaders)
//	peer addresses          taken only from the node itself; searched for while it has no link (address_reports.go)
//	sessions of members     versioned, repeated on each new link, and ended by a timeout (gateway/broker/groups)
//	health and time         repeated every second, and expire (actors/nodehealth)
//	a node's links          the whole list, in the order of the link and again on each new one (actors/network/relay)
//	commit indexes          acknowledged, or else sent again (partitions)
//	reports to controller   name their move or raft ids, and are repeated until accepted (reports.go)
//	presence on the bus     repeated, and expires (actors/network/bus); so do the pauses of publishers (gateway/nats/publish)
//	NATS subscriptions      all sent again on each new route; routes are compared with the metadata (actors/network/detour)
//
// # The life of a node
//
//   - Start. directory.go locks the data directory and reads which cluster it belongs to. A new directory founds a cluster with its seeds,
//     or joins theirs (coordinator/bootstrap/founding.go, joining.go), and records that first. The node then opens its links (peers.go),
//     the bus and the actors, and registers with a new incarnation (coordinator/controller/membership.go). Once it has applied its own
//     registration, its metadata is current: it starts its partitions and accepts clients.
//   - Operation. It renews its lease with the controller (coordinator/controller/leases.go) and announces which partitions it leads
//     (actors/network/leaders/announcer.go). The controller balances replicas (coordinator/controller/moves.go) and leaders
//     (coordinator/controller/leaders.go).
//   - Forking a topic. gateway/broker/admin/fork_point.go determines the point with the leaders (actors/point, partitions/survey.go).
//     gateway/broker/admin/fork.go has the replicas of each partition make the log of the new one (partitions/fork.go): wal/fork.go links
//     the files, and adds the commit markers that follow the point. Then the controller creates the topic with these logs
//     (coordinator/controller/prepared_topics.go). Replicas without one get the files from the others. The new leader aborts the other
//     transactions that were open at the point (partitions/replica/fork.go).
//   - Idle partitions. A partition with one replica to which nobody writes for half a minute is closed: it has no actor and no open files
//     (partitions/idle.go). While more than 2,000 are open, two seconds are enough for those that are seldom used
//     (partitions/idle_actor.go). The last view answers Metadata, ListOffsets and long polls. The first request that needs the log opens
//     it, in the same leader epoch. The journal remembers what a closed log looks like, so a start opens only the partitions that were in
//     use when the node crashed. A partition with several replicas keeps its actors when it is idle. Its group has no ticks, and its files
//     are closed until the next write or read.
//   - Moving a partition. The controller records the new replicas. The partition's leader adds them as learners, waits until they have
//     caught up, and changes the membership in one joint step (partitions/replica/move.go). Then the controller records the end of the move
//     (coordinator/controller/moves.go), and the former replicas are deleted.
//   - Drain and stop. Leaderships move to followers that have caught up (partitions/host_stop.go), those of idle partitions in turn, as far
//     as a second allows. Each transfer waits until records with acks=1 are committed (partitions/replica/transfer.go). A stopping node
//     also gives legacy Kafka clients time to find the new leaders, has itself fenced, answers requests in flight, and closes its logs
//     (stop.go). It stops reading from NATS clients before it responds to their last requests (stop_nats.go).
//   - A failed disk. The partitions of its data directory go offline, and their groups elect other leaders at once (partitions/offline.go).
//     After a start with another disk in its place, they get new replicas (partitions/directories). If it is the first or only directory,
//     the node ends.
//   - Sickness. A node whose clock, disk, network or object store is faulty tells the others (actors/nodehealth, sickness.go), and its
//     leaders step aside (partitions/health.go).
//   - A broken link. While a third node is linked to both ends, it relays their frames (actors/network/relay/routes.go), and
//     actors/network/detour does the same for the bus. Leaders and in-sync replicas stay as they are. Without such a node the controller
//     fences the nodes that it does not hear. Clients still learn where a partition may be led (gateway/kafka/leadership_hidden.go).
//   - Death. The node's links break. Beside each link there is a signed connection that only the other machine's kernel can end
//     (actors/network/peerlink/watch.go). If it ends, the process is dead, and its groups elect new leaders at once
//     (partitions/host_peers.go). Idle ones hear of it in groups (partitions/link_news.go), and elect after those in use
//     (partitions/elections.go). Otherwise they wait until the old leader's lease is over. The controller fences the node when its lease
//     has run out, and gives its vote on the metadata log to another node if it stays away (coordinator/controller/quorum.go). Voters
//     campaign in turns that follow the measured round trip, and of two that cross, one yields (partitions/replica/yield.go). If leaders
//     are pinned to racks, the controller moves them afterwards (coordinator/controller/pinning.go).
//   - Return. With its data directory the node catches up. With an empty one it gets new replicas under raft ids that were never used. The
//     same happens after an operator recovered the metadata log without this node, or when another directory took its place
//     (stale_replica.go). If a partition had only one other replica, that one has every committed record and continues alone until the new
//     one has caught up (partitions/replica/pair.go).
package node
