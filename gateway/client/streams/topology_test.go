package streams_test

import (
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func TestMistakesInATopologyAreNamed(t *testing.T) {
	type topology = *streams.Topology
	value := func(_, v string) string { return v }
	windows := func(w streams.Windows) func(topology, textStream) {
		return func(_ topology, in textStream) { streams.CountWindows(in, "w", w) }
	}
	for want, mistake := range map[string]func(topology, textStream){
		`invalid name of a step: got "a b"`: func(_ topology, in textStream) { streams.Count(in, "a b") },
		`two steps have the name "a"`:       func(_ topology, in textStream) { streams.Count(in.Repartition("a"), "a") },
		"topic in is read twice":            func(t topology, _ textStream) { streams.Global(t, "g", textTopic("in")) },
		"topic g is read twice":             func(t topology, _ textStream) { streams.Global(t, "g", textTopic("g")); textsOf(t, "g") },
		"topic out has no Serde":            func(_ topology, in textStream) { in.To(serde.Topic[string, string]{Name: "out"}) },
		"topic raw has no Serde":            func(t topology, _ textStream) { streams.From(t, serde.Topic[string, string]{Name: "raw"}) },
		"topic g needs Serdes":              func(t topology, _ textStream) { streams.Global(t, "g", serde.Topic[int, int]{Name: "g"}) },
		"call WithValues":                   func(_ topology, in textStream) { streams.Reduce(in.WithValues(nil), "a", concat) },
		"step a has no Serde for its keys":  func(_ topology, in textStream) { streams.MapKey(in, value).Repartition("a") },
		"input of step a has keys":          func(_ topology, in textStream) { streams.Count(in.Merge(streams.MapKey(in, value)), "a") },
		"input of step b has keys":          func(_ topology, in textStream) { streams.Count(streams.Process(in, "a", obedient), "b") },
		"needs OnRecord":                    func(_ topology, in textStream) { streams.Process(in, "a", textProcessor{}) },
		"inputs from two topologies":        func(_ topology, in textStream) { in.Merge(textsOf(streams.NewTopology("other"), "x")) },
		"step w has windows of 0s every 0s": windows(streams.Tumbling(0).Grace(0)),
		"windows of 1ms every 2ms":          windows(streams.Hopping(milli, 2*milli).Grace(0)),
		"1 to 10000 times the advance":      windows(streams.Hopping(time.Hour, milli).Grace(0)),
		"got 1µs, want whole milliseconds":  windows(streams.Sessions(time.Microsecond).Grace(0)),
		"got -1ms, want whole milliseconds": windows(streams.Tumbling(milli).Grace(-milli)),
		"invalid duration in step j": func(_ topology, in textStream) {
			streams.JoinStreams(in, in, "j", streams.Within(-milli, 0), joinTexts)
		},
		"without a grace period": windows(streams.Tumbling(milli)),
		"needs Serde and Add":    func(_ topology, in textStream) { streams.Aggregate(in, "a", streams.Aggregator[string, string, int]{}) },
		"needs Merge": func(_ topology, in textStream) {
			streams.AggregateWindows(in, "a", streams.Sessions(milli).Grace(0),
				streams.Aggregator[string, string, string]{Serde: serde.String(), Add: joinTexts[string, string]})
		},
		"a table of windows can't be in a join": func(_ topology, in textStream) {
			table := streams.CountWindows(in, "w", streams.Tumbling(milli).Grace(0)).Table
			streams.JoinTables[streams.Windowed[string], int64, int64, int64](table, table, nil)
		},
		"a step has inputs from two": func(t topology, _ textStream) {
			other := streams.NewTopology("other")
			textsOf(other, "x").Filter(nil).Filter(nil).Filter(nil).Filter(nil).To(outTopic)
			streams.LeftJoinTables(tableOf(t, "l"), tableOf(other, "r"), joinTexts)
		},
	} {
		top := streams.NewTopology("app")
		mistake(top, textsOf(top, "in"))
		_, err := streams.NewDriver(top)
		wantErrorWith(t, err, want)
	}
	for name, want := range map[string]string{"app": "invalid topology app: it reads no topic", "": "invalid name of an application"} {
		_, err := streams.NewDriver(streams.NewTopology(name))
		wantErrorWith(t, err, want)
	}
}

func TestTopologyPrintsAsAFlowchart(t *testing.T) {
	top := streams.NewTopology("app")
	joined := streams.Join(textsOf(top, `<"in">`).Repartition("moved"), tableOf(top, "users"), joinTexts)
	streams.ReduceWindows(joined.WithValues(serde.String()), "w", streams.Tumbling(time.Second).Grace(0).LateTo("late"), concat).
		To(windowsOut)
	want := `flowchart TD
  n0[("#lt;#quot;in#quot;>")]
  n1[("app-moved-repartition")]
  n0 --> n1
  n2[("users")]
  n3["table users"]
  n2 --> n3
  n4["join"]
  n1 --> n4
  n3 --> n4
  n5["reduce w: windows of 1s every 1s"]
  n4 --> n5
  n6[("late")]
  n5 --> n6
  n7[("out")]
  n5 --> n7
`
	if got := top.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
