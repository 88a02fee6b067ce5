package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Equal metadata is what new clusters have, those of an earlier release, clones, and a replica from which a cluster is recovered.
func TestControllersWithEqualMetadataIssueDifferentProducerIDs(t *testing.T) {
	for _, next := range []int64{1, 7000, 1 << 50} {
		var firsts []int64
		for start := range 20 {
			c := newLeadingCore("d").core
			c.node.Incarnation = fmt.Sprint("start", start)
			r := c.newRound()
			if err := r.draft.Apply(metadata.ProducerIDsAllocated{Node: 1, Next: next}); err != nil {
				t.Fatal(err)
			}
			one, two := &msg.AllocateProducerIDs{Node: 1}, &msg.AllocateProducerIDs{Node: 1}
			r.decide(one)
			r.decide(two)
			if one.First < max(next, 1<<40) || two.First != one.First+one.Count || two.First+two.Count > 1<<53 {
				t.Errorf("after %d: got blocks from %d and %d, want adjacent new ones between 2^40 and 2^53", next, one.First, two.First)
			}
			firsts = append(firsts, one.First)
		}
		slices.Sort(firsts)
		for i := 1; i < len(firsts); i++ {
			if firsts[i]-firsts[i-1] < 2*producerIDBlock {
				t.Errorf("after %d: got ids from %d and from %d, want them apart", next, firsts[i-1], firsts[i])
			}
		}
	}
}
