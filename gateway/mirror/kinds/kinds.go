package kinds

import "github.com/troupe/troupe/actors/configs"

// Operation is a way in which records get into another topic, or in which a copy takes over.
type Operation int

// The operations. Backup includes the restore of its topic. Restore is that of a whole cluster, from a restore point. WayBack is
// that of a migrated application. Its preview names what it does not carry, which test/links shows for each kind.
const (
	Link Operation = iota
	Switchover
	Failover
	Failback
	Import
	WayBack
	Backup
	Fork
	Restore
	operations
)

// Extent is how much of a kind an operation carries.
type Extent string

// The extents.
const (
	Whole Extent = "yes"
	// Lagging is the state as the link has last copied it.
	Lagging Extent = "lags"
	Partly  Extent = "partly"
	None    Extent = "no"
	// Common is state of the cluster, which the copy does not leave.
	Common Extent = "shared"
)

// Cell is what an operation does with a kind.
type Cell struct {
	Extent Extent
	// Note has the reason, and what to do instead. Partly and None need one.
	Note string
}

// Kind is a kind of state.
type Kind struct {
	Name  string
	cells row
}

type row [operations]Cell

// In returns what an operation does with the kind.
func (k *Kind) In(op Operation) Cell { return k.cells[op] }

// CarriedBy reports whether an operation carries any of the kind.
func (k *Kind) CarriedBy(op Operation) bool { return k.cells[op].Extent != None }

// With returns the names of the kinds that an operation carries to an extent.
func With(op Operation, extent Extent) (names []string) {
	for _, k := range All {
		if k.cells[op].Extent == extent {
			names = append(names, k.Name)
		}
	}
	return names
}

// OfConfig returns the kind of a topic config.
func OfConfig(name string) *Kind {
	switch configs.CopyOf(name) {
	case configs.MarksCopy:
		return Cluster
	case configs.NamesNodes:
		return Placement
	case configs.Delivers:
		return Delays
	}
	return TopicConfigs
}

// KeepsPending is the retention that a staging topic has implicitly. A copy needs it as configs, or it would delete pending records.
var KeepsPending = map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}
