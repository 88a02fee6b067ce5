package adminapi

import (
	"context"

	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// Health is what a node reports of its health.
type Health struct {
	// Sick lists why the node leaves leadership to others: wrong_clock, full_disk, slow_disk, broken_network, no_object_store.
	Sick []string `json:"sick,omitempty"`
	// ClockUnconfirmed means that the node knows of no majority that agrees on the time.
	ClockUnconfirmed bool `json:"clock_unconfirmed,omitempty"`
	// Corrupt means that a log of the node has corruption that is not repaired yet.
	Corrupt bool `json:"corrupt,omitempty"`
}

// FaultPrefix begins each line of /readyz?scope=cluster that has a fault and its remedy.
const FaultPrefix = "fault: "

// WarningPrefix begins each line that &warnings=stop adds to that response: what the stop of a node costs even without a fault.
const WarningPrefix = "warning: "

// DetailsHiddenHeader is "true" in a response of /readyz that omits reasons and faults, since the client may not describe the cluster.
const DetailsHiddenHeader = "Troupe-Details-Hidden"

// Faults returns what is wrong in the cluster, as the node sees it.
func (c Client) Faults(ctx context.Context) ([]clusterhealth.Fault, error) {
	return get[[]clusterhealth.Fault](ctx, c, "faults")
}
