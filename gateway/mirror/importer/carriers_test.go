package importer

import (
	"slices"
	"testing"

	"github.com/troupe/troupe/gateway/mirror/kinds"
)

func TestExactlyTheCarriedKindsHaveACarrier(t *testing.T) {
	carriers := map[*kinds.Kind]int{}
	for _, c := range new(Importer).carriers() {
		for _, k := range c.kinds {
			carriers[k]++
		}
	}
	for _, k := range kinds.All {
		carried := slices.ContainsFunc([]kinds.Operation{kinds.Link, kinds.Switchover, kinds.Import}, k.CarriedBy)
		if got, want := carriers[k], map[bool]int{true: 1}[carried]; got != want {
			t.Errorf("%s: got %d carriers, want %d", k.Name, got, want)
		}
	}
}
