package nodehealth

// Defects are faults that only the node itself can see. Unlike a sickness, they move no leaders. They are reported so that any node can
// judge the whole cluster. The values are sent between nodes, with room for 15 bits.
type Defects uint16

const (
	// OfflineDisk means that a data directory has failed.
	OfflineDisk Defects = 1 << iota
	// FailingStore means that the last check of the object store has failed.
	FailingStore
	// MissingStore means that the cluster has an object store, and the node was started without one.
	MissingStore
	// MissingRoute means that the node has a link to another one, but no NATS route.
	MissingRoute
	// BlockedRoute means that a NATS route works only through a tunnel.
	BlockedRoute
	// UnusableCertificate means that the node would not start with the certificate files that it has now.
	UnusableCertificate
	// LostObject means that a partition that the node leads needs an object that is corrupt or missing.
	LostObject
	// FailingLogOutput means that the node's standard error is stalled, or loses lines. Release 0.5.0 ignores this bit.
	FailingLogOutput
	// UnusableProvider means that the node can't fetch the keys of an identity provider. Release 0.5.0 ignores this bit.
	UnusableProvider
	// LastingOverload means that Status.Overloaded has outlasted a burst. Release 0.5.0 ignores this bit.
	LastingOverload
)
