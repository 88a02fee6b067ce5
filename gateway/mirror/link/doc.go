// Package link runs the cluster links of a node, and manages them for operators (docs/recover/links.md). A link is a record of the target's
// metadata. Each node runs an importer (gateway/mirror/importer) for the partitions that it leads, and writes through its own Kafka server,
// without a socket. The node that leads the metadata log coordinates. A change of the record restarts the importers, which need only the
// logs.
//
// Configs decide who writes to a topic (msg.CopyConfigs). They change in the same batch as the link, and the leader checks them again when
// it assigns offsets. A replica learns of them through the metadata, and not through its own log. So closing a topic counts only when all
// nodes with replicas have confirmed it (but see way_back.go). Opening needs no such barrier:
// a late leader only rejects producers a little longer.
//
// # Reversing a link
//
// Package reversal sends these steps to the source A and the target B. Each is safe to repeat, and at no time do both take producers.
//
//	A  demote    closes the topics, creates the paused link from B, and waits until no write or transaction is in flight
//	B  promote   waits until the copies end where the originals do, settles all other kinds of state, and opens the topics
//	A  follow    resumes the link from B
//	B  release   deletes the link from A
//
// A switchover takes all four. A failover opens the copies instead of promote, and records where they ended. In the failback, promote
// only recovers schemas (schemas.go), and follow rewinds the topics that have more than that (rewind.go). If the
// producers have stayed in A, a resume closes and rewinds the topics of B instead (undo.go).
//
// Before the first step, dry runs of demote and promote look for what the reversal would lose (losses.go). A failover needs only
// B. It sets back the groups that a test has advanced there, as soon as their coordinators respond (offsets.go).
//
// A closed topic may open again, so its producers get a retriable error (gateway/validate/stored.go).
//
// # The log changes
//
// The importer deals with transactions, retention, compaction and truncation while it copies. The offsets of a failover are read before
// the topics open, so they may be too low, which costs a few records in both the topic and its fork, but never too high. A rewind steps
// back to where no transaction is open, since a marker would take an offset that the other cluster has used. If retention or compaction
// has passed that point, the topic is copied anew. So is one that has lost records before that point (shared.go).
//
// # The path of a linked record
//
//  1. manager.go starts an importer on each node for each link in the metadata. gateway/mirror/importer/lanes.go gives it the partitions
//     that this node leads, by their leader in the source. Topics, offsets and ACLs that it reads there count only once
//     gateway/mirror/importer/identity.go has confirmed the cluster's id on each new connection.
//  2. gateway/mirror/importer/fetch.go waits there for committed batches. gateway/mirror/importer/batches.go removes their producer ids,
//     and fills the offsets of markers and aborted records with empty batches.
//  3. gateway/mirror/importer/write.go appends them through the node's own Kafka server, each with its offset. The leader rejects another
//     offset, and any producer, when it assigns offsets. So a link needs no checkpoint, and two nodes that copy for a moment do no harm.
//  4. The node that leads the metadata log commits a group's offsets once all records that were written before them are there
//     (gateway/mirror/importer/offsets.go).
package link
