package clusterhealth

import (
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/nodehealth"
)

// The causes are in the order of their bits in release 64298db6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedDefectsKeepTheirBits(t *testing.T) {
	for i, cause := range []Cause{"offline_disk", "failing_store", "missing_store", "missing_route", "blocked_route",
		"unusable_certificate", "lost_object", "failing_log_output", "unusable_provider", "overloaded"} {
		if got := cause.kind().bit; got != 1<<i {
			t.Errorf("%s: got the bit %d, want %d", cause, got, 1<<i)
		}
	}
}

func TestEachBitHasOneDefectWithAProbe(t *testing.T) {
	free := []nodehealth.Defects{}
	for i := range 15 {
		free = append(free, 1<<i)
	}
	for _, k := range kinds {
		if k.bit == 0 {
			continue
		}
		at := slices.Index(free, k.bit)
		if at < 0 || k.probe == nil {
			t.Fatalf("%s: got the bit %d, and a probe: %t; want one of %v, and true", k.cause, k.bit, k.probe != nil, free)
		}
		free = slices.Delete(free, at, at+1)
	}
}
