package metrics

import (
	"fmt"
	"strings"

	"github.com/prometheus/common/expfmt"
)

// maxBundledSeries is how many series of each metric a bundle has.
const maxBundledSeries = 300

// Text returns the metrics for a bundle of `troupe doctor`.
func (m *Meter) Text() string {
	var text strings.Builder // writes to it don't fail
	families, err := m.Registry.Gather()
	if err != nil {
		fmt.Fprintf(&text, "# incomplete: %q\n", err)
	}
	for _, f := range families {
		if len(f.Metric) > maxBundledSeries {
			fmt.Fprintf(&text, "# the first %d of %d series\n", maxBundledSeries, len(f.Metric))
			f.Metric = f.Metric[:maxBundledSeries]
		}
		_, _ = expfmt.MetricFamilyToText(&text, f)
	}
	return text.String()
}
