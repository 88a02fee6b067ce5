package metrics

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/clock"
)

func TestManyPagesOfTheConsoleCostOneMeasurement(t *testing.T) {
	registry, measured := prometheus.NewRegistry(), 0
	registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "measured"}, func() float64 {
		measured++
		return float64(measured)
	}))
	now, m := clock.NewVirtual(time.Unix(1, 0)), &measurement{}
	for range 20 {
		if values, err := m.renew(registry, now); err != nil || values["measured"] != 1 {
			t.Fatalf("got %v and error %v, want the first measurement", values, err)
		}
	}
	now.Advance(measureInterval)
	if values, err := m.renew(registry, now); err != nil || values["measured"] != 2 {
		t.Errorf("after %v: got %v and error %v, want a second measurement", measureInterval, values, err)
	}
}
