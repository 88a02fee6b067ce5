// Package queue decides about the deliveries of one partition to one share group: which record goes to which member, for how long it
// is locked, and when it is retried or given up. It is a pure state machine that knows offsets and hashes of keys, but no records, no
// protocol and no other package of the broker. Nodes run it in gateway/broker/share, and the Go client in its Memory.
//
// The caller reads the log in order, and tells the queue of each record (Add). From then on a record is in one of these states:
//
//	blocked ──▶ ready ──▶ locked ──▶ finished        accepted, or given up in a group without dead letters
//	              ▲         │  ╰───▶ dying ──▶ finished    rejected or out of attempts; finished once its dead letter is written
//	              ╰─ delayed ◀╯                            released, or its lock has expired; then its holder may still accept it
//
// Only unfinished records take memory, so a slow one holds nothing up. In a group with key order, a record is blocked until the
// previous one with its key is finished, and that is saved. Of a key with many blocked records, the queue remembers only the first few
// and a backlog: where the others begin and end. It has the caller read that part of the log again when their turn comes (NextAgain).
//
// SaveChanges returns all that must survive a failover. Locks are not part of it: a restored queue delivers their records again, with the
// same delivery count. HandOver includes them, and a queue that is restored from it behaves like the original. An acknowledgement may be
// confirmed only after a state that was taken later is durable.
//
// Reading order: queue.go, table.go, acquire.go, acknowledge.go, order.go, backlog.go, dead.go, removed.go, state.go, restore.go, and the
// formats.
package queue
