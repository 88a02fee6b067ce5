package conn

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// Queries and recording rules name the bounds of released buckets.
func TestLatencyBucketsKeepTheirBoundsAndOutlastTheTimeoutOfClients(t *testing.T) {
	registry := prometheus.NewRegistry()
	startServer(t, func(o *Options) { o.Registerer = registry })
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []float64
	for _, f := range families {
		if f.GetName() == "troupe_kafka_request_seconds" {
			for _, b := range f.Metric[0].Histogram.Bucket {
				got = append(got, b.GetUpperBound())
			}
		}
	}
	released := prometheus.ExponentialBuckets(0.0001, 2, 16)
	if len(got) < len(released) || !slices.Equal(got[:len(released)], released) || slices.Max(got) < 30 {
		t.Errorf("got the bounds %v, want %v and then more, up to at least 30 s", got, released)
	}
}
