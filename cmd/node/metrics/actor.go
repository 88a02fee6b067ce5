package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// reporter is the actor that reports this node's metrics, throughput and refusals to the others, for the console.
type reporter struct {
	m       *Meter
	last    *measurement
	history *throughputHistory
}

// intervalEnded tells the reporter to measure the throughput.
type intervalEnded struct{}

func (intervalEnded) Bytes() int { return 0 }

// Reporter returns the actor that answers msg.ReadMetrics, msg.ReadThroughput and msg.ReadRefusals.
func (m *Meter) Reporter() actors.Spec {
	return actors.Spec{Name: msg.MetricsName, New: func() actors.Actor { return reporter{m, &measurement{}, &throughputHistory{}} }}
}

func (r reporter) Started(c *actors.Context) error {
	r.m.countTraffic()
	r.m.traffic.takeInterval() // what came before belongs to no interval
	r.history.measured = c.Now()
	c.After(untilNextInterval(c.Now()), intervalEnded{})
	return nil
}

// Receive implements actors.Actor.
func (r reporter) Receive(c *actors.Context, q msg.Message) {
	switch q := q.(type) {
	case *msg.ReadMetrics:
		go func() { q.Answer(r.read(q)) }() // collecting them visits every partition
	case intervalEnded:
		image := r.m.o.Image()
		r.m.countTraffic()
		r.history.add(c.Now(), r.m.traffic.takeInterval(), func(id msg.TopicID) bool {
			t, exists := image.TopicByID(id)
			return exists && !t.Internal
		})
		c.After(untilNextInterval(c.Now()), intervalEnded{})
	case *msg.ReadThroughput:
		q.Intervals = r.history.of(q.Topic)
		q.Answer(nil)
	case *msg.ReadRefusals:
		q.Refusals = r.m.o.Authority.Refusals()
		q.Answer(nil)
	default:
		c.Log().Error().Type("message", q).Msg("unexpected message to the metrics actor")
	}
}

func (reporter) Idle(*actors.Context)    {}
func (reporter) Stopped(*actors.Context) {}

func (r reporter) read(q *msg.ReadMetrics) error {
	values, err := r.last.renew(r.m.Registry, r.m.o.Clock)
	for _, name := range q.Names {
		if value, known := values[name]; known { // with an error, there are the others
			q.Metrics = append(q.Metrics, msg.Metric{Name: name, Value: r.m.countDisksOnce(name, value)})
		}
	}
	if len(q.Metrics) > 0 {
		return nil
	}
	return err
}

// measureInterval is the minimum time between two measurements. Each open page of the console asks all nodes every few seconds.
const measureInterval = 500 * time.Millisecond

// measurement holds the metrics of a moment, with one value for each name.
type measurement struct {
	mu     sync.Mutex
	ended  time.Time
	values map[string]float64
	err    error
}

// renew measures again if the last measurement is too old, and returns the values, which must not be changed.
func (m *measurement) renew(from prometheus.Gatherer, c clock.Clock) (map[string]float64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.values != nil && c.Now().Sub(m.ended) < measureInterval {
		return m.values, m.err
	}
	families, err := from.Gather()
	m.values, m.err = make(map[string]float64, len(families)), err
	for _, f := range families {
		sum := 0.0
		for _, one := range f.GetMetric() {
			sum += one.GetCounter().GetValue() + one.GetGauge().GetValue() // it has one of them
		}
		m.values[f.GetName()] = sum
	}
	m.ended = c.Now()
	return m.values, m.err
}
