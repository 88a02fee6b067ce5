package streams_test

import (
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

// withWrongTime returns a topology in which the record "wrong" is a year ahead of the clock.
func withWrongTime(steps func(textStream)) *streams.Topology {
	topology, now := streams.NewTopology("app"), time.Now()
	steps(streams.FromAt(topology, textTopic("lines"), func(_, value string) time.Time {
		if value == "wrong" {
			return now.AddDate(1, 0, 0)
		}
		return now
	}))
	return topology
}

func TestRecordFromTheFarFutureClosesNoWindows(t *testing.T) {
	for name, steps := range map[string]func(textStream){
		"windows":  func(in textStream) { streams.CountWindows(in, "n", streams.Tumbling(time.Minute).Grace(0)) },
		"sessions": func(in textStream) { streams.CountWindows(in, "n", streams.Sessions(time.Minute).Grace(0)) },
		"a join":   func(in textStream) { streams.JoinStreams(in, in, "n", streams.Within(time.Minute, 0), joinTexts) },
		"repartitioned": func(in textStream) {
			streams.CountWindows(in.Repartition("r"), "n", streams.Tumbling(time.Minute).Grace(0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines"}, func(w world) {
				topology := withWrongTime(steps)
				w.publish("lines", "k=before", "k=wrong", "k=after")
				w.wantFailure(topology, "ahead of the clock")
				app, stop := w.start(topology, streams.SkipFailed())
				time.Sleep(time.Minute)
				w.must(stop())
				w.wantEvents(app, streams.EventLate, "n", 0)
				if counts := app.Status().Counts; counts[streams.Event{Name: streams.EventFailed, Step: "n"}]+
					counts[streams.Event{Name: streams.EventFailed, Step: "r"}] == 0 {
					w.Errorf("got the counts %v, want a failed record", counts)
				}
			})
		})
	}
}

func TestRecordFromTheFarFutureIsAcceptedWhereItClosesNothing(t *testing.T) {
	for name, steps := range map[string]func(textStream){
		"no windows": func(in textStream) { streams.Count(in.Repartition("r"), "n") },
		"filtered out": func(in textStream) {
			finalConcat(in.Filter(func(_, v string) bool { return v != "wrong" }).Repartition("r"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				w.publish("lines", "k=wrong")
				w.wantEvents(w.run(withWrongTime(steps)), streams.EventProcessed, "lines", 1)
			})
		})
	}
}

func TestMaxLeadSetsHowFarARecordMayBeAhead(t *testing.T) {
	inWorld(t, []string{"lines"}, func(w world) {
		topology := topologyOf("app", func(in textStream) { streams.CountWindows(in, "n", streams.Tumbling(time.Minute).Grace(0)) })
		w.publishAt("lines", "k", "v", time.Now().Add(10*time.Minute).UnixMilli())
		w.wantFailure(topology, "at most 5m0s ahead of the clock", streams.MaxLead(5*time.Minute))
		w.wantEvents(w.run(topology, streams.MaxLead(15*time.Minute)), streams.EventProcessed, "lines", 1)
	})
}

// The cluster has accepted the records' timestamps, so it is the application's clock that is wrong.
func TestMachineWithASlowClockSkipsNoRecords(t *testing.T) {
	inWorld(t, []string{"lines"}, func(w world) {
		topology := topologyOf("app", func(in textStream) { finalConcat(in.Repartition("r")) })
		w.must(w.Admin().CreateTopic(w.Context(), "out", client.TopicConfig{Partitions: 4}))
		w.publishAt("lines", "k", "v", time.Now().Add(3*time.Hour).UnixMilli())
		app := w.run(topology, streams.SkipFailed())
		w.wantEvents(app, streams.EventProcessed, "lines", 1)
		w.wantEvents(app, streams.EventFailed, "r", 0)
	})
}
