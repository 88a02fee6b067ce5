package metrics

import (
	"testing"

	"github.com/troupe/troupe/cmd/node/certs"
	"github.com/troupe/troupe/cmd/node/objectstore"
	garbage "github.com/troupe/troupe/coordinator/collector"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Metrics can be read while the node is still starting.
func TestMetricsCanBeReadBeforeStart(t *testing.T) {
	m := New(Options{Image: metadata.Empty, UpToDate: func() bool { return false }, Garbage: func() *garbage.Stats { return nil },
		Objects: objectstore.New(objectstore.Options{}), Certificates: certs.NewSet(certs.Options{})})
	m.Register()
	got, err := m.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range got {
		if family.GetName() == "troupe_partitions_hosted" || family.GetName() == "troupe_bus_routes" {
			t.Errorf("%s is shown", family.GetName())
		}
	}
}
