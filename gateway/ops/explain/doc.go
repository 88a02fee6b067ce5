// Package explain tells what happens to a consumer group or a transactional id, and why: it combines what the coordinator remembers
// with what the leaders of the partitions and the members' nodes report. The administrative requests of gateway/http and the console
// answer with it.
//
// Its functions wait for responses. Callers check the permission for the group or the transactional id, and this package those for
// its topics, and for transactions that the client did not name. It only sends requests that all nodes know.
//
// Reading order: group.go collects the facts, from logs.go and blocker.go. group_lag.go judges each partition, and group_verdict.go the
// group, with the history of its lag (group_trend.go) and without what its members are not going to read (group_aside.go).
// group_failover.go keeps members from being blamed for a node's failure. attention.go looks for trouble in all groups and transactions.
// queue.go and queue_verdict.go do for share groups what group.go and group_verdict.go do for the others.
//
// # What a verdict infers
//
//   - Members are matched with their fetches by client id and host. For members that read over NATS or HTTP, "not polling" is never found.
//   - A member's isolation.level is inferred from its position. A read_uncommitted consumer that is stuck exactly at an open transaction
//     seems to wait for that transaction.
//   - The verdict ignores lag in topics that no member subscribes to, and in idle partitions whose member began at the end.
package explain
