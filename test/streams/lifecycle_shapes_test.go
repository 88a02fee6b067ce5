//go:build e2e

package streams

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// The application of a life cycle keeps state for each driver. A record of any input has "DRIVER NUMBER" as its value, and a time of its
// own. Its key is the driver, except that a trip has a rider's if the application rekeys it.

const (
	rides      = "rides" // the application and its group
	rideWindow = time.Second
	// rideGrace is longer than a batch of records, which arrive in any order.
	rideGrace  = 500 * time.Millisecond
	paidWithin = 100 * time.Millisecond
)

func driverOf(_, value string) string { return strings.Fields(value)[0] }

func pair(_ context.Context, _, left, right string) (string, error) { return left + "," + right, nil }

// shape is what an application does with each driver's trips.
type shape struct {
	name   string
	rekeys bool
	// partner is the input that the trips are joined with, or "".
	partner string
	build   func(v version, t *streams.Topology, trips streams.Stream[string, string]) streams.Stream[string, string]
	// model calls emit with the results of one instance. The records are in the order of their times.
	model func(records []client.Message, emit func(key, value string))
}

var shapes = []shape{
	{"count", false, "", countTrips, modelCounts},
	{"Rekey, count", true, "", countTrips, modelCounts},
	{"windows", false, "", countTripsInWindows, modelWindows},
	{"Rekey, windows", true, "", countTripsInWindows, modelWindows},
	{"table join", false, "cars", joinCars, modelCars},
	{"Rekey, table join", true, "cars", joinCars, modelCars},
	{"Rekey, windowed join", true, "payments", joinPayments, modelPayments},
}

func (s shape) inputs() []string { return strings.Fields("trips " + s.partner) }

func countTrips(_ version, _ *streams.Topology, trips streams.Stream[string, string]) streams.Stream[string, string] {
	return sprint(streams.Count(trips, "state").Updates())
}

func modelCounts(records []client.Message, emit func(key, value string)) {
	countBy(records, emit, func(m client.Message) string { return driverOf("", string(m.Value)) })
}

func countBy(records []client.Message, emit func(key, value string), keyOf func(client.Message) string) {
	counts := map[string]int{}
	for _, m := range records {
		key := keyOf(m)
		counts[key]++
		emit(key, fmt.Sprint(counts[key]))
	}
}

func countTripsInWindows(_ version, _ *streams.Topology, trips streams.Stream[string, string]) streams.Stream[string, string] {
	counts := streams.CountWindows(trips, "state", streams.Tumbling(rideWindow).Grace(rideGrace)).Updates()
	return sprint(streams.MapKey(counts, func(w streams.Windowed[string], _ int64) string { return windowName(w.Key, w.Start) }))
}

func modelWindows(records []client.Message, emit func(key, value string)) {
	countBy(records, emit, func(m client.Message) string {
		return windowName(driverOf("", string(m.Value)), m.Time.Truncate(rideWindow))
	})
}

func joinCars(v version, t *streams.Topology, trips streams.Stream[string, string]) streams.Stream[string, string] {
	if v.repartitions {
		return streams.Join(trips, streams.RepartitionedTableFrom(t, "state", text("cars")), pair)
	}
	return streams.Join(trips, streams.TableFrom(t, "state", text("cars")), pair)
}

func modelCars(records []client.Message, emit func(key, value string)) {
	cars := map[string]string{}
	for _, m := range records {
		if driver := driverOf("", string(m.Value)); m.Topic == "cars" {
			cars[driver] = string(m.Value)
		} else if cars[driver] != "" {
			emit(driver, string(m.Value)+","+cars[driver])
		}
	}
}

func joinPayments(v version, t *streams.Topology, trips streams.Stream[string, string]) streams.Stream[string, string] {
	payments := streams.From(t, text("payments"))
	if v.repartitions {
		payments = payments.Repartition("payments")
	}
	return streams.JoinStreams(trips, payments, "state", streams.Within(paidWithin, rideGrace), pair)
}

func modelPayments(records []client.Message, emit func(key, value string)) {
	for _, trip := range records {
		for _, payment := range records {
			if trip.Topic == "trips" && payment.Topic == "payments" && trip.Time.Sub(payment.Time).Abs() <= paidWithin &&
				driverOf("", string(trip.Value)) == string(payment.Key) {
				emit(string(payment.Key), string(trip.Value)+","+string(payment.Value))
			}
		}
	}
}

// addition is what a version has besides its shape. It does not change the results.
type addition string

const (
	noAddition addition = "nothing"
	addedInput addition = "an input"
	addedCount addition = "a count"
	// addedReduce has the step's name of addedCount, so it must be rejected after that.
	addedReduce addition = "a reduce"
	// addedRekey writes each trip to the audit before its repartition topic, and again behind it.
	addedRekey addition = "a Rekey"
)

// version is a build of the application.
type version struct {
	shape
	// repartitions puts a repartition topic between each input and the state.
	repartitions bool
	addition     addition
	// revision names the added step, and resets the outputs.
	revision, resets int
}

func (v version) String() string {
	return fmt.Sprintf("{%s; repartitions: %t; adds %s; revision %d}", v.name, v.repartitions, v.addition, v.revision)
}

func (v version) output() string { return fmt.Sprint("results", v.resets) }
func (v version) audit() string  { return fmt.Sprint("audit", v.resets) }

// follows reports whether the state has the partitions of an input.
func (v version) follows(input string) bool {
	return !v.repartitions && (input != "trips" || !v.rekeys)
}

func (v version) topology() *streams.Topology {
	t := streams.NewTopology(rides)
	trips := streams.From(t, text("trips"))
	byDriver := trips
	if v.rekeys {
		byDriver = streams.Rekey(trips, "by-driver", serde.String(), driverOf)
	} else if v.repartitions {
		byDriver = trips.Repartition("by-driver")
	}
	v.build(v, t, byDriver).To(text(v.output()))

	switch step := fmt.Sprint("added", v.revision); v.addition {
	case addedInput:
		streams.From(t, text("refunds")).To(text(v.audit()))
	case addedCount:
		streams.Count(byDriver, step)
	case addedReduce:
		streams.Reduce(byDriver, step, func(_, latest string) string { return latest })
	case addedRekey:
		streams.MapKey(trips, func(_, _ string) string { return "before" }).To(text(v.audit()))
		moved := streams.Rekey(trips, step, serde.String(), func(_, trip string) string { return trip })
		streams.MapKey(moved, func(_, _ string) string { return "behind" }).To(text(v.audit()))
	}
	return t
}
