package kafka

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/gateway/budget"
)

// rackBytes counts the bytes of records for consumers that name their rack, by whether it is this node's. The rack itself is no label,
// as clients could create any number of series.
type rackBytes struct{ within, across atomic.Uint64 }

// countRackBytes counts bytes of a response, unless the client or this node has no rack.
func (f *fetch) countRackBytes(bytes int) {
	if f.rack == "" || bytes == 0 {
		return
	}
	switch here, known := f.server.Image().Node(f.server.Node); {
	case !known || here.Rack == "":
	case here.Rack == f.rack:
		f.server.rackBytes.within.Add(uint64(bytes))
	default:
		f.server.rackBytes.across.Add(uint64(bytes))
	}
}

// registerMetrics exports how much of each budget is in use, and rackBytes.
func (s *Server) registerMetrics() {
	if s.Registerer == nil {
		return
	}
	s.Registerer.MustRegister(
		inUseGauge("request_bytes_in_flight", "Bytes of requests that are read and have no response yet.", s.requestBudget),
		inUseGauge("fetch_bytes_in_flight", "Bytes of records that are read and not yet written to a socket.", s.fetchBudget),
		rackCounter("false", &s.rackBytes.within), rackCounter("true", &s.rackBytes.across))
}

func rackCounter(crosses string, bytes *atomic.Uint64) prometheus.CounterFunc {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Namespace: "troupe", Subsystem: "kafka", Name: "rack_fetch_bytes_total", ConstLabels: prometheus.Labels{"cross_rack": crosses},
		Help: "Bytes of records fetched by consumers that set client.rack, if this node has a rack. cross_rack is true if the two differ.",
	}, func() float64 { return float64(bytes.Load()) })
}

func inUseGauge(name, help string, b *budget.Budget) prometheus.GaugeFunc {
	opts := prometheus.GaugeOpts{Namespace: "troupe", Subsystem: "kafka", Name: name, Help: help}
	return prometheus.NewGaugeFunc(opts, func() float64 { return float64(b.InUse()) })
}
