package point

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// placedCommit is a commit marker in a partition.
type placedCommit struct {
	msg.Commit
	partition int
}

// warnOfUnmatched looks for a commit that the copy has in one partition, and a commit that it lacks in another, if their markers don't
// tell whether both end the same transaction. It describes the pair that is closest in time, or returns "".
func warnOfUnmatched(found []msg.Findings, last map[int64]msg.Commit) (warning string) {
	kept, lacked := map[int64][]placedCommit{}, map[int64][]placedCommit{}
	for p, f := range found {
		for producer, c := range f.Last {
			kept[producer] = append(kept[producer], placedCommit{c, p})
		}
		for producer, c := range f.Beyond {
			lacked[producer] = append(lacked[producer], placedCommit{c, p})
		}
		for _, o := range f.Open {
			switch {
			case commits(o, last):
				kept[o.ProducerID] = append(kept[o.ProducerID], placedCommit{*o.Commit, p})
			case o.Commit != nil:
				lacked[o.ProducerID] = append(lacked[o.ProducerID], placedCommit{*o.Commit, p})
			}
		}
	}
	var closest int64
	for _, producer := range slices.Sorted(maps.Keys(lacked)) {
		for _, b := range lacked[producer] {
			if b.NewEpoch || b.SharedTime { // a shared time is that of the decision, which precedes all its markers
				continue
			}
			for _, a := range kept[producer] {
				if a.partition == b.partition || a.Epoch != b.Epoch || warning != "" && b.Time-a.Time >= closest {
					continue
				}
				closest = b.Time - a.Time
				warning = fmt.Sprintf("the copy may have part of a transaction: it has a commit of producer %d in partition %d, and lacks "+
					"one in partition %d that was written %d ms later. Markers of release 0.2.0 don't tell whether these are the "+
					"same transaction, which is likely if they are close in time; if so, copy at another point",
					producer, a.partition, b.partition, closest)
			}
		}
	}
	return warning
}
