// Package delay delivers the records of staging topics to their targets when they are due (docs/build/delays.md). It is a client of the
// broker.
//
// The leader of each staging partition runs a scheduler. That reads the committed records into a schedule (package schedule), and
// delivers them in rounds. A round is one transaction with the copies and with the cursor, which is a committed offset of the group
// msg.DelayGroupPrefix + topic. So the cursor and the copies that read_committed consumers see always agree.
//
// At its start, and after any failure, a scheduler initializes its partition's transactional id and then fetches the cursor. The first
// step fences the schedulers of earlier leaders and ends their transaction, so the second tells exactly what was delivered.
//
// The log is not a fixed history:
//
//   - Retention and compaction are off. The scheduler advances the log start over what it has delivered, once its message ids have left
//     the window.
//   - Records that an operator deletes are not delivered, unless their round has begun.
//   - Records of a transaction are scheduled when it commits. An open one holds back those after it.
//   - Only a link copies msg.DelayConfigs, and no scheduler runs while an import or a link writes to a topic.
//
// Reading order: schedulers.go starts and stops the schedulers of a node, and scheduler.go is their actor. It reads the log in log.go,
// keeps the records that are due soon in copies.go, builds rounds in round.go and large.go, and commits them in transaction.go. holds.go
// holds back the keys of rejected records, clean.go deletes the delivered ones, handover.go lets a round finish when the leader changes,
// and stats.go has the metrics.
//
// # The path of a delayed record
//
//  1. A Kafka producer names the staging topic. For NATS and HTTP clients the node does (gateway/broker/delayed.go).
//     gateway/validate/delay.go checks the due time and the target's consent. From there on it is a record like any other.
//  2. The staging partition's leader runs a scheduler (schedulers.go). It reads the committed records (log.go), and
//     gateway/broker/delay/schedule keeps the due times and offsets of the nearest ones.
//  3. A few seconds before a record is due, it is read again (copies.go). round.go puts those that are due into batches for the target.
//  4. transaction.go commits these in one transaction with the cursor (gateway/due/cursor.go), a committed offset that says which records
//     were delivered. The log start then advances to the oldest pending record.
//  5. A new leader fences the old one with the partition's transactional id, fetches the cursor, and reads the log from there.
package delay
