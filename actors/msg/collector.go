package msg

// CollectorName is the name of the garbage collector of the object store (coordinator/collector). Each node has one.
const CollectorName = "collector"

// CollectorState is what the metadata holds of the garbage collector. Its slice never changes.
type CollectorState struct {
	// Version grows by 1 with each change.
	Version int64 `json:"version"`
	// Claims are the latest tokens that this cluster may have put into the store, the oldest first.
	Claims []string `json:"claims,omitempty"`
	// Marks counts the marks, and Adoptions the times that an operator has adopted the store.
	Marks     int64 `json:"marks,omitempty"`
	Adoptions int64 `json:"adoptions,omitempty"`
	// Suspended is the reason why nothing is deleted until the next adoption, or empty.
	Suspended string `json:"suspended,omitempty"`
	// Adopting is set from an adoption until the claims of other clusters are removed.
	Adopting bool `json:"adopting,omitempty"`
	// Leftovers is set from an adoption until the store has no upload with a term or an offset that its partition has not reached.
	Leftovers bool `json:"leftovers,omitempty"`

	// Point is the newest restore point. Declaring is the next one, from when it is complete until it is declared in the store.
	Point     RestorePoint `json:"point,omitzero"`
	Declaring RestorePoint `json:"declaring,omitzero"`
	// RestoredFrom is the id of the point that this cluster began with, until the next adoption. No point is taken meanwhile.
	RestoredFrom string `json:"restoredFrom,omitempty"`
	// Restoring is set from the founding of such a cluster until it has all topics. No node serves clients meanwhile.
	Restoring bool `json:"restoring,omitempty"`
	// Access describes how the original was protected. Until the adoption, no node starts with less.
	Access string `json:"access,omitempty"`
}

// Adopted returns the state after an operator has declared that nothing but the present topics of this cluster needs the store.
func (s CollectorState) Adopted() CollectorState {
	s.Adoptions++
	s.RestoredFrom, s.Access = "", ""
	s.Suspended, s.Adopting, s.Leftovers = "", true, true
	return s
}

// AlterCollector replaces the CollectorState. It fails with INVALID_UPDATE_VERSION unless State.Version is the present one.
type AlterCollector struct {
	Completion
	State CollectorState `json:"state"`
	// Covered comes with a new mark: it is the next raft id of the image whose partitions have reported. If there is a newer partition,
	// the request fails with INVALID_UPDATE_VERSION, too.
	Covered uint64 `json:"covered,omitempty"`
	// Store comes with a mark that has found no object in use, and replaces the cluster's store.
	Store NewStore `json:"store,omitzero"`
}

// ReportObjects asks the actor CollectorName which objects the partitions need that its node leads.
type ReportObjects struct {
	Completion
	Partitions []TopicPartition `json:"partitions"`
	// Reports is the response. It omits the partitions for which the node holds no lease.
	Reports []ObjectReport `json:"-"`
}

// ObjectReport is a leader's term, and the fields of its TierState that name objects.
type ObjectReport struct {
	ID           TopicPartition `json:"id"`
	Epoch        int32          `json:"epoch"`
	Manifest     string         `json:"manifest,omitempty"`
	ManifestSize int64          `json:"manifestSize,omitempty"`
	Upload       string         `json:"upload,omitempty"`
	// End is the high watermark, and Epochs are the last ones of RemoteLog. A node of an earlier release sends neither.
	End    *int64       `json:"end,omitempty"`
	Epochs []EpochStart `json:"epochs,omitempty"`
}
