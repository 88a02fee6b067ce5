package streams_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// publishBacklog publishes a record for every step of seconds before end. Its value is the second, and its key differs from that.
func (w world) publishBacklog(topic string, end, step int) {
	p := w.Publisher()
	for n := 0; n < end; n += step {
		p.PublishAsync(w.Context(), client.Message{Topic: topic, Key: fmt.Append(nil, topic, n), Value: fmt.Append(nil, n),
			Time: time.Unix(int64(n), 0)})
	}
}

func byValue(s textStream, step string) textStream {
	return streams.Rekey(s, step, serde.String(), func(_, v string) string { return v })
}

func (w world) wantEvents(app *streams.App, name, step string, want int64) {
	w.Helper()
	if got := app.Status().Counts[streams.Event{Name: name, Step: step}]; got != want {
		w.Errorf("got %d events %q of %s, want %d", got, name, step, want)
	}
}

func TestRepartitioningWaitsForTasksThatRestore(t *testing.T) {
	inWorld(t, []string{"lines"}, func(w world) {
		topology := topologyOf("app", func(in textStream) {
			streams.Count(in, "all")
			streams.CountWindows(byValue(in, "moved"), "n", streams.Tumbling(time.Second).Grace(0))
		})
		w.run(topology)
		delaysRestoring := w.beginWith(client.Message{Topic: "app-all-changelog", Key: []byte("k")})
		w.publishBacklog("lines", 100, 1)
		app, stop := w.start(topology)
		w.must(delaysRestoring.Abort(w.Context()))
		time.Sleep(idleWait)
		w.must(stop())
		w.wantEvents(app, streams.EventProcessed, "app-moved-repartition", 100)
		w.wantEvents(app, streams.EventLate, "n", 0)
	})
}

// slowly has each record take a millisecond, so that a backlog takes many commits.
func slowly(s textStream) textStream {
	return s.Filter(func(_, _ string) bool { time.Sleep(time.Millisecond); return true })
}

func TestJoinWaitsForRecordsThatTheInstanceHasYetToRepartition(t *testing.T) {
	for name, move := range map[string]func(textStream) textStream{
		"once":  func(s textStream) textStream { return byValue(s, "left") },
		"twice": func(s textStream) textStream { return byValue(s.Repartition("first"), "left") },
	} {
		for mode, opts := range map[string][]streams.Option{"exactly once": nil, "at least once": {streams.AtLeastOnce()}} {
			t.Run(name+", "+mode, func(t *testing.T) {
				inWorld(t, []string{"many", "few", "out"}, func(w world) {
					w.publishBacklog("many", 1000, 1)
					w.publishBacklog("few", 1000, 10)
					topology := streams.NewTopology("app")
					few := byValue(textsOf(topology, "few"), "right")
					streams.JoinStreams(move(slowly(textsOf(topology, "many"))), few, "j", streams.Within(0, 0), joinTexts).To(outTopic)
					app, stop := w.start(topology, opts...)
					time.Sleep(idleWait)
					w.must(stop())
					w.wantRecords("out", 100)
					w.wantEvents(app, streams.EventLate, "j", 0)
				})
			})
		}
	}
}

func TestMergeWaitsForRecordsThatTheInstanceHasYetToRepartition(t *testing.T) {
	inWorld(t, []string{"many", "few", "out"}, func(w world) {
		w.publishBacklog("many", 1000, 1)
		w.publishBacklog("few", 1000, 10)
		topology := streams.NewTopology("app")
		spread(slowly(textsOf(topology, "many")), "left", 1).Merge(spread(textsOf(topology, "few"), "right", 1)).To(outTopic)
		_, stop := w.start(topology)
		time.Sleep(3 * time.Second)
		w.must(stop())
		w.wantRecords("out", 1100)
		if !slices.IsSortedFunc(w.read("out"), func(a, b client.Message) int { return a.Time.Compare(b.Time) }) {
			w.Error("got results out of order, want them in the order of their times")
		}
	})
}

func TestTaskDoesNotWaitForWhatItRepartitionsToItself(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.publishBacklog("lines", 100, 1)
		w.run(topologyOf("app", func(in textStream) { in.Merge(byValue(in, "moved")).To(outTopic) }))
		w.wantRecords("out", 200)
	})
}

func finalConcat(s textStream) {
	streams.ReduceWindows(s, "w", streams.Tumbling(time.Second).Grace(0).Final(), concat).To(windowsOut)
}

func (w world) publishAt(topic, key, value string, millis int64) {
	_, err := w.Publisher().Publish(w.Context(), client.Message{Topic: topic, Key: []byte(key), Value: []byte(value),
		Time: time.UnixMilli(millis)})
	w.must(err)
}

// wantValues compares the sorted values of a topic.
func (w world) wantValues(topic string, want ...string) {
	w.Helper()
	var got []string
	for _, m := range w.read(topic) {
		got = append(got, string(m.Value))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.Errorf("got %q in %s, want %q", got, topic, want)
	}
}

func TestOpenTransactionIsNoSilence(t *testing.T) {
	for name, steps := range map[string]func(textStream){
		"in the input":            finalConcat,
		"before a repartitioning": func(in textStream) { finalConcat(in.Repartition("moved")) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				w.publishAt("lines", "k", "a", 1)
				open := w.beginWith(client.Message{Topic: "lines", Key: []byte("k"), Value: []byte("b"), Time: time.UnixMilli(2)})
				_, stop := w.start(topologyOf("app", steps), streams.CloseAfterSilence(time.Second))
				time.Sleep(5 * time.Second)
				w.must(open.Commit(w.Context()))
				time.Sleep(5 * time.Second)
				w.must(stop())
				w.wantValues("out", concat("a", "b"))
			})
		})
	}
}

// The backlog takes five seconds, and none of it reaches the windows.
func TestSilenceFollowsTheBacklogBeforeARepartitioning(t *testing.T) {
	for name, test := range map[string]struct {
		backlogAt     int64
		during, after []string
	}{
		"in the window":    {2, nil, []string{concat("a", "b")}},
		"after the window": {60_000, []string{"a"}, []string{"a", "b"}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				w.publishAt("lines", "k", "a", 1)
				for range 500 {
					w.publishAt("lines", "k", "", test.backlogAt)
				}
				w.publishAt("lines", "k", "b", test.backlogAt)
				_, stop := w.start(topologyOf("app", func(in textStream) {
					in.ForEach(func(context.Context, textRecord) error { time.Sleep(10 * time.Millisecond); return nil })
					finalConcat(in.Filter(func(_, v string) bool { return v != "" }).Repartition("moved"))
				}), watermarks, streams.CloseAfterSilence(time.Second))
				time.Sleep(3 * time.Second)
				w.wantValues("out", test.during...)
				time.Sleep(5 * time.Second)
				w.must(stop())
				w.wantValues("out", test.after...)
			})
		})
	}
}
