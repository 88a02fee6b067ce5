package collector

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// A cluster that starts from snapshots of its disks has lost what it uploaded since, and the store has the only copy. If the snapshots
// have its last claim, nothing else shows that. But only committed records are uploaded, so no upload ends beyond the records that its log
// has of that term. A round checks that for the last upload of a partition's latest terms.

// checkedTerms is the number of those terms. It includes the one before the start, which ended with the lost uploads.
const checkedTerms = 2

// reportedEpochs bounds msg.ObjectReport.Epochs.
const reportedEpochs = 8

// lastKey is the key that a partition has written last in one term.
type lastKey struct {
	remote.Key
	size int64
}

// suspect is a lastKey that the leader does not name. end is the offset that it must not exceed.
type suspect struct {
	id     msg.TopicPartition
	stored objects.Info
	end    int64
}

// keepLast adds a key to those of a partition, which begin with the greatest term.
func keepLast(last []lastKey, k lastKey) []lastKey {
	at, found := slices.BinarySearchFunc(last, k.Term, func(l lastKey, term uint64) int { return cmp.Compare(term, l.Term) })
	switch {
	case !found && at < checkedTerms:
		return slices.Insert(last[:min(len(last), checkedTerms-1)], at, k)
	case found && cmp.Or(cmp.Compare(k.Sequence, last[at].Sequence), cmp.Compare(k.Part, last[at].Part)) > 0:
		last[at] = k
	}
	return last
}

// addSuspects compares a partition's last keys with the report of its leader. That of an earlier release has no End.
func (r *round) addSuspects(of msg.ObjectReport) {
	for _, k := range r.last[of.ID] {
		if of.End == nil || k.String() == of.Manifest || k.Prefix() == of.Upload {
			continue
		}
		s := suspect{of.ID, objects.Info{Key: k.String(), Size: k.size}, *of.End}
		if later := slices.IndexFunc(of.Epochs, func(e msg.EpochStart) bool { return uint64(e.Epoch) > k.Term }); later >= 0 {
			s.end = of.Epochs[later].Offset // the log may have grown past the lost records again
		}
		r.suspects = append(r.suspects, s)
	}
	delete(r.last, of.ID)
}

func (r *round) checkSuspects(image *metadata.Image) *step {
	some := r.suspects[:min(len(r.suspects), requestsAtOnce)]
	ends := make([]int64, len(some))
	return &step{readEnds{some, ends}, func(time.Time) error {
		for i, s := range some {
			if _, exists := image.TopicByID(s.id.Topic); exists && ends[i] > s.end {
				r.ahead = fmt.Sprintf("the store has records of %s that its log lacks, at the offsets %d to %d: it was rolled back, as to "+
					"a snapshot, or a copy has written them", describe(image, s.id), s.end, ends[i]-1)
			}
		}
		r.suspects = r.suspects[len(some):]
		return nil
	}}
}
