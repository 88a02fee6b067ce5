// Package group coordinates consumer groups: their members, their partition assignments and their committed offsets. It
// implements the classic protocol, where one of the members computes the assignment, and the consumer protocol
// (KIP-848), where the coordinator does.
//
// Groups are distributed over the partitions of __consumer_offsets by their ids. The leader of such a partition
// coordinates its groups. Package statelog runs the coordinators: it loads the state from the log when leadership
// changes, appends the records of this package's core, and gives the answers once they are committed.
//
// The package guarantees the following:
//
//   - A response contains only what is committed to the partition.
//   - A coordinator that takes over knows everything that was ever answered.
//   - An event of one group delays the other groups only for its own processing time, which is limited (limits.go,
//     patterns.go).
//   - Offsets that are committed in a transaction become visible together, once the transaction is committed.
//   - A pattern matches only the topics that its member's principal may describe.
//
// The code must not interpret assignments and subscriptions of unknown protocol types, and must not range over a map
// where the order is visible.
//
// Reading order: core.go (requests and the time in, records and answers out), group.go, then the classic protocol
// (classic.go, classic_join.go, classic_rebalance.go, classic_sync.go, classic_leave.go), the consumer protocol
// (consumer.go, consumer_heartbeat.go, consumer_join.go, consumer_subscribe.go, consumer_reconcile.go,
// consumer_pace.go, consumer_leave.go, assign.go, assign_uniform.go, assign_range.go, assign_racks.go), the change between the two
// (consumer_classic.go, migrate.go), committed offsets (offsets.go, offsets_expire.go, deleted.go), offsets that are
// committed in transactions (transactions.go, registrations.go, pending.go) and admin.go. limits.go and memory.go have the
// limits, patterns.go the subscriptions by pattern. lags.go measures again and again how far each group is behind, and lag_history.go
// remembers that for an hour. record.go and the files record_*.go show the format of the records, replay.go reads them.
// coordinators.go connects the core to package statelog.
package group
