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
package reversal
