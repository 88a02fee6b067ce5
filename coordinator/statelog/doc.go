// Package statelog runs state machines whose state is in the partitions of an internal topic, such as the consumer
// groups in __consumer_offsets. Each replica of such a partition has an actor on its node. On the partition's leader,
// that actor loads the log and then serves requests; the others are inactive. What the state means is up to a Core,
// which is pure: it takes requests, committed records and the time, and returns effects.
//
// The path of a request:
//
//	session    a request          → actor   refused unless this node leads and has loaded the log
//	actor      Core.Handle        → core    changes the state, and returns records, answers and messages
//	actor      msg.Append         → log     appends the records of all requests so far, with their leader epoch
//	log        Appended           → actor   the records are committed: the answers are given, then the messages sent
//	actor      Options.Send       → others  their results come back through Receiver.Receive
//
// The package guarantees the following to a core:
//
//   - It has all committed records before it gets the first request. No other node appends in its epoch.
//   - Records and batches are appended in the order in which they were written, and all of one TakeEffects together or
//     not at all.
//   - An answer is given, and a message sent, only once all records are committed that were written before or in the
//     same effects. This also holds for effects without records, so a response never shows what may still be lost.
//   - If an append fails or the leadership ends, the core is discarded, and all requests whose answers were not given are
//     refused. The error is NOT_COORDINATOR or COORDINATOR_NOT_AVAILABLE, on which clients retry, or UNKNOWN_SERVER_ERROR
//     if a record was too large for the log. Messages that wait for a commit are never sent. A new core gets what is
//     committed.
//   - A core receives only the results of its own messages.
//
// A core must keep to the following:
//
//   - It answers every request exactly once, at the latest in Stop.
//   - Whatever an answer or a message has promised is in the records, since the next leader's core gets nothing else.
//     Deadlines start anew in FinishLoading.
//   - A message may be lost, and its result too: when leadership changes, a committed one may never have been sent. So
//     the state must say what is still to be sent. FinishLoading sends it again, and Tick does if no result comes.
//     Receivers get repeated messages and must not mind.
//   - The log refuses an append as a whole, and then all state is loaded again. So the core checks a request completely
//     before it writes: the size of its records, and for transactional batches the producer's epoch.
//   - Replay must not keep the batch or the slices of its record, whose memory is used again. It must accept records
//     that it can't read, and those of transactions that were aborted later: their markers follow as control batches.
//   - Batches that are written, and messages that are sent, must not be changed afterwards.
//   - It must not block, read a clock, start goroutines or range over a map where the order is visible.
//
// The topic is compacted, so a core loads little more than the last record of each key. All that it needs must follow from
// these, in their order, and a state that ends needs a tombstone for each of its keys.
//
// Reading order: core.go (what a coordinator implements), options.go, then actor.go: actor_follow.go starts and stops
// coordinating as leadership changes, actor_load.go reads the log, and actor_append.go writes it. coordinators.go runs one
// actor per replica, and standby.go replaces one whose assertion has failed. Package fakelog has a log for tests.
package statelog
