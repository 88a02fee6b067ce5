package importer

import (
	"context"
)

// Standby does the work of a link that must not depend on the source, from what the link has recorded in its ledger. It is not safe for
// concurrent use.
type Standby struct{ i *Importer }

// NewStandby needs a Link with a SourceCluster, and does not use Source.
func NewStandby(o Options) *Standby {
	i := unconnected(o)
	i.sourceCluster = o.Link.SourceCluster
	return &Standby{i}
}

// Moves returns the applications that have ever moved from the source, sorted by name.
func (s *Standby) Moves(ctx context.Context) ([]Move, error) { return s.i.Moves(ctx) }
