// Package delay delivers the records of staging topics to their targets when they are due (docs/delays.md). It is a client of the broker.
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
//   - Retention and compaction are off. The scheduler advances the log start over what it has delivered.
//   - Records that an operator deletes are not delivered, unless their round has begun.
//   - Records of a transaction are scheduled when it commits. An open one holds back those after it.
//   - Copies of the topic get no msg.DelayConfigs, and no scheduler runs while an import or a link writes to a topic.
//
// Reading order: schedulers.go starts and stops the schedulers of a node, and scheduler.go is their actor. It reads the log in log.go,
// keeps the records that are due soon in copies.go, builds rounds in round.go and large.go, and commits them in transaction.go. stats.go
// has the metrics.
package delay
