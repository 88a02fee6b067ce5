// Package reversal drives a switchover or a failback through the steps that gateway/mirror/link describes. Its state is that of the link
// in the two clusters, so a run may be killed at any point, and the next one continues:
//
//	topics in the source    in the target    next step
//	open                    following        demote (switchover)
//	open                    failed over      demote (failback)
//	closed                  following        promote; to cancel, abort and reopen
//	closed                  failed over      follow
//	following or rewinding  failed over      release
//	rewinding               no link          wait
//
// # Rare cases
//
// A failback copies a topic anew if compaction or retention has passed the offsets of the failover, if its number of partitions differs, if
// it had failed, or if the former source has lost some of its records.
package reversal
