package streams_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

func TestOnlyTopologiesThatNeedWatermarksWaitForAnIdlePartition(t *testing.T) {
	for name, test := range map[string]struct {
		steps func(in, moved textStream)
		waits bool
	}{
		"a count":             {func(_, moved textStream) { streams.Count(moved, "n") }, false},
		"windows before":      {func(in, _ textStream) { finalConcat(in) }, false},
		"windows":             {func(_, moved textStream) { finalConcat(moved) }, true},
		"timers":              {func(_, moved textStream) { streams.Process(moved, "p", echo) }, true},
		"a join with a table": {func(_, moved textStream) { streams.Join(moved, streams.ToTable(moved, "t"), joinTexts) }, true},
		"a join of streams": {func(_, moved textStream) {
			streams.JoinStreams(moved, moved, "j", streams.Within(0, 0), joinTexts)
		}, true},
		"a processor, no timers": {func(_, moved textStream) {
			streams.Process(moved, "p", textProcessor{OnRecord: obedient.OnRecord})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				w.publish("lines", "k=v")
				app := w.run(topologyOf("app", func(in textStream) { test.steps(in, in.Repartition("moved")) }),
					streams.MaxIdle(time.Minute), streams.SkipFailed())
				w.wantEvents(app, streams.EventProcessed, "app-moved-repartition", map[bool]int64{false: 1}[test.waits])
			})
		})
	}
}

func TestDriverHasTheResultsOfRun(t *testing.T) {
	for _, stage := range []string{"rekey", "windows", "sessions", "timers"} {
		t.Run(stage, func(t *testing.T) {
			inWorld(t, nil, func(w world) {
				w.create("lines", 1)
				w.create("out", 1)
				topology := streams.NewTopology("app")
				in := textsOf(topology, "lines").Filter(func(k, _ string) bool { return k != "0" })
				digest(firstStages[stage](topology, in), "last", streams.Tumbling(10*time.Second).Grace(0)).To(windowsOut)
				d, err := streams.NewDriver(topology)
				w.must(err)
				random := rand.New(rand.NewPCG(1, 2))
				for n := range 200 {
					key, at := fmt.Sprint(random.IntN(4)), int64(60+n-random.IntN(15))*1000
					w.publishAt("lines", key, fmt.Sprint(n), at)
					w.must(streams.Send(d, textTopic("lines"), key, fmt.Sprint(n), time.UnixMilli(at)))
				}
				w.runUntilIdle(topology)
				show := func(messages []client.Message) (results []string) {
					for _, m := range messages {
						results = append(results, fmt.Sprintf("%x=%s", m.Key, m.Value))
					}
					return results
				}
				if got, want := show(d.Messages("out")), show(w.read("out")); len(want) < 20 || !slices.Equal(got, want) {
					w.Errorf("got %q, want the at least 20 results of Run, %q", got, want)
				}
			})
		})
	}
}

func TestInnerJoinsCountRecordsWithoutAPartner(t *testing.T) {
	topology := streams.NewTopology("app")
	left := textsOf(topology, "left")
	streams.JoinStreams(left, textsOf(topology, "right"), "pairs", streams.Within(time.Second, 0), joinTexts)
	streams.Lookup(left, streams.Global(topology, "items", textTopic("items")), func(k, _ string) string { return k }, joinTexts)
	d, err := streams.NewDriver(topology)
	if err != nil {
		t.Fatal(err)
	}
	send := func(topic, key string, second int64) error {
		return streams.Send(d, textTopic(topic), key, "v", time.Unix(second, 0))
	}
	err = errors.Join(send("items", "a", 0), send("left", "a", 1), send("left", "b", 1), send("right", "a", 2), send("right", "c", 2),
		send("right", "d", 60))
	for step, want := range map[string]int64{"pairs": 2, "items": 1} {
		if got := d.Counts()[streams.Event{Name: streams.EventUnmatched, Step: step}]; got != want || err != nil {
			t.Errorf("%s: got %d records without a partner and %v, want %d", step, got, err, want)
		}
	}
}

func TestRecordFromTheFutureDoesNotHoldUpAJoinWithATable(t *testing.T) {
	inWorld(t, []string{"orders", "users", "out"}, func(w world) {
		topology := streams.NewTopology("app")
		joinOf(textsOf(topology, "orders").Repartition("orders"), streams.TableFrom(topology, "users", textTopic("users")))
		w.publishAt("orders", "k0", "v", time.Now().Add(50*time.Minute).UnixMilli())
		_, stop := w.start(topology)
		const rounds = 20
		for range rounds {
			w.publishRound("orders", map[string]int64{})
		}
		if got, want := len(w.read("out")), 20*(rounds-2); got < want {
			w.Errorf("got %d results while all partitions have records, want at least %d", got, want)
		}
		w.must(stop())
	})
}
