package conn

import (
	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the server's Prometheus metrics. The counters of each API are looked up once, so that counting is an
// atomic add.
type metrics struct {
	apis        [MaxKeys]apiMetrics
	connections *prometheus.GaugeVec
	refused     prometheus.Counter
}

type apiMetrics struct {
	requests prometheus.Counter
	errors   prometheus.Counter
	in, out  prometheus.Counter
	seconds  prometheus.Observer
}

func newMetrics(apis *Table, registerer prometheus.Registerer) *metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "troupe", Subsystem: "kafka", Name: name, Help: help}, labels)
	}
	requests := counter("requests_total", "Requests completed, by API.", "api")
	errors := counter("request_errors_total", "Errors that clients were shown, by API; one request can have many.", "api")
	bytes := counter("bytes_total", "Bytes of requests (in) and replies (out), by API.", "api", "direction")
	refused := counter("connections_refused_total", "Connections closed at once, as there were too many.")
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: "troupe", Subsystem: "kafka", Name: "request_seconds", Help: "Time from a request's last byte to its written response.",
		Buckets: prometheus.ExponentialBuckets(0.0001, 2, 20), // up to 52 s, as clients wait for 30 s by default
	}, []string{"api"})
	m := &metrics{refused: refused.WithLabelValues()}
	m.connections = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Namespace: "troupe", Subsystem: "kafka", Name: "connections", Help: "Open connections, by listener.",
	}, []string{"listener"})
	for _, a := range apis {
		if a == nil {
			continue
		}
		m.apis[a.Key] = apiMetrics{
			requests: requests.WithLabelValues(a.Name), errors: errors.WithLabelValues(a.Name),
			in: bytes.WithLabelValues(a.Name, "in"), out: bytes.WithLabelValues(a.Name, "out"),
			seconds: seconds.WithLabelValues(a.Name),
		}
	}
	if registerer != nil {
		registerer.MustRegister(requests, errors, bytes, refused, seconds, m.connections)
	}
	return m
}

// forAPI returns the metrics of an API.
func (m *metrics) forAPI(a *API) *apiMetrics { return &m.apis[a.Key] }
