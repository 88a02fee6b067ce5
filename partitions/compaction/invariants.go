package compaction

import (
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
)

// All replicas compact the same records, and the cleaner repeats a pass that has failed. So these assertions need the build
// tag.

// assertWithin checks that a plan which is due replaces only stable entries, and leaves none out.
func (p *Plan) assertWithin(b Bounds) {
	for i, g := range p.groups {
		invariants.AtMost(g.NextOffset, min(b.Stable, p.To), "only records below the last stable offset are compacted")
		invariants.AtMost(g.Last, b.Index, "only entries that a saved state includes are compacted")
		if i > 0 {
			invariants.Equal(g.First, p.groups[i-1].Last+1, "a pass replaces consecutive segments")
		}
	}
}

// assertRemains checks what remains of a frame.
func assertRemains(kept, of wal.Frame) {
	invariants.Check(kept.BaseOffset() >= of.BaseOffset() && kept.NextOffset() <= of.NextOffset() && kept.Term() == of.Term(),
		"compaction keeps offsets and leader epochs")
}
