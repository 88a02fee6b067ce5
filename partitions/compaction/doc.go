// Package compaction decides what remains of a compacted log. It follows Kafka's log cleaner: of each key it keeps the
// record with the greatest offset, and removes older ones, aborted records, and records without a key. What remains keeps
// its offset, timestamp, leader epoch and order.
//
// The package is pure: it reads frames and returns frames. A pass over a log first notes the last offset of each key in
// the part of the log that no pass has covered, and then rewrites the log from its start:
//
//	plan := compaction.NewPlan(log.Segments(), bounds, config, now)
//	if !plan.Due() {
//		return
//	}
//	reader := log.Reader()
//	options.Aborted = reader.Aborted(0, plan.To)
//	pass := compaction.NewPass(plan, options)
//	for f, err := range reader.Frames(plan.From, plan.To) {
//		if full, err := pass.Index(f); full {
//			break
//		}
//	}
//	groups := pass.Groups()
//	log.StartCompacting(pass.End())
//	for _, g := range groups {
//		r, err := log.NewReplacement(g.First, g.Last)
//		for f, err := range r.Frames() {
//			if f, err = pass.Rewrite(f); f != nil {
//				err = r.Append(f)
//			}
//		}
//		r.SetAborted(pass.Aborted())
//		err = r.Finish()
//		err = log.Replace(r)
//	}
//	err = log.SetCompacted(pass.End())
//
// StartCompacting, NewReplacement, Replace and SetCompacted are calls of the log's owner, and don't block. The rest may run on any
// goroutine.
//
// # Several passes
//
// If there are more keys than fit into the key map, a pass covers the log up to the record that didn't fit, and the next
// one continues there. Groups must be replaced in their order: then an older record of a key is gone before a tombstone
// is. So a pass may end at any point, and the log remains correct. The next pass begins again at plan.From.
//
// # Little disk space
//
// Plan.Split divides a group, so that each segment can be freed before the next one is written. A group for which there is still no room
// is left out (Pass.Skip). The later ones then lose only their overwritten and aborted records, and SetCompacted is not called.
// If the key map of such a pass was full, the next one resumes at its end (Plan.Resume), with the same restrictions.
//
// # What stays for a while
//
// The first pass that covers a tombstone sets a delete horizon in the header of its batch (KIP-534). Passes after that
// time, which is delete.retention.ms later, remove the tombstone. So a consumer that has read an older record has that
// long to read the tombstone. The marker of a transaction gets its horizon from the pass that removes the last batch
// of the transaction.
//
// Some batches stay without their records: the last one of each active producer, since it has the producer's last sequence
// number, and the last one of the log, since a consumer's position could not reach the end without it. If such a batch is a
// marker, it stays whole.
//
// # Message ids
//
// A new leader reads the ids of recent messages from the log, to recognise retries. So no record in that window may be removed if it has
// an id. Most logs have none, and are compacted without delay. A pass that finds one in the window ends without a change, and later plans
// end before the window. If the log's owner forgets that, for example in a restart, the next pass finds it out again.
//
// # Differences from Kafka
//
//   - A marker is never emptied.
//   - A marker gets its delete horizon one pass earlier. Until it goes, it counts as clean and postpones the next pass, so with three
//     passes a log of tiny transactions would grow for ever.
//   - A segment in which nothing changes is not written again.
//   - A tombstone gets its delete horizon only from a pass that covers it. Kafka's cleaner also sets it behind the end of
//     a full key map, where older records of the key remain.
//   - max.compaction.lag.ms counts from when a segment was created, not from the first record's timestamp.
package compaction
