package streams_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// counting counts lines, and has more steps.
func counting(more ...func(textStream)) *streams.Topology {
	return topologyOf("app", func(in textStream) {
		streams.Count(in, "n").To(countsTopic)
		for _, steps := range more {
			steps(in)
		}
	})
}

func alsoCounting(in textStream) { streams.Count(in, "also") }

func movedCounting(in textStream) { alsoCounting(in.Repartition("moved")) }

func (w world) wantWaiting(app *streams.App) {
	w.Helper()
	if got := app.Status(); !got.Ready || len(got.Tasks) > 0 || !strings.Contains(got.WaitsFor, "another topology") {
		w.Errorf("got %+v, want a ready instance without tasks that waits for another topology", got)
	}
}

func (w world) wantTasks(app *streams.App, want int) {
	w.Helper()
	if got := app.Status(); len(got.Tasks) != want || got.WaitsFor != "" || want > 0 && !got.Tasks[0].Running {
		w.Errorf("got %+v, want %d tasks that run", got, want)
	}
}

func TestNewTopologyWaitsUntilTheOldInstancesHaveLeft(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		a, stopA := w.start(counting())
		_, stopB := w.start(counting())
		next, stopNext := w.start(counting(alsoCounting))
		w.publish("lines", "a=1", "b=1")
		w.must(stopB())
		w.publish("lines", "a=2")
		w.wantWaiting(next)
		w.wantTasks(a, 4)
		w.must(stopA())
		w.publish("lines", "a=3")
		w.wantTasks(next, 4)
		w.must(stopNext())
		w.wantCounts(map[string]int64{"a": 3, "b": 1})
		w.wantLogged("another topology to leave the group", 1)
	})
}

func TestInstancesWithOtherFunctionsShareTheTasks(t *testing.T) {
	inWorld(t, []string{"lines", "counts", "out"}, func(w world) {
		a, stopA := w.start(counting())
		b, stopB := w.start(counting(func(in textStream) { in.To(outTopic) }), streams.Address("b"))
		w.wantTasks(a, 2)
		w.wantTasks(b, 2)
		w.must(errors.Join(stopA(), stopB()))
	})
}

func TestJoinOfTheSameInputsIsAnotherTopology(t *testing.T) {
	inWorld(t, []string{"orders", "users", "out"}, func(w world) {
		apart, joined := streams.NewTopology("app"), streams.NewTopology("app")
		textsOf(apart, "orders").To(outTopic)
		streams.TableFrom(apart, "users", textTopic("users"))
		joinOf(textsOf(joined, "orders"), streams.TableFrom(joined, "users", textTopic("users")))
		_, stopOld := w.start(apart)
		next, stopNext := w.start(joined)
		w.wantWaiting(next)
		w.must(errors.Join(stopNext(), stopOld()))
	})
}

func TestRejectedChangeFailsWhileTheOldInstancesRun(t *testing.T) {
	withKeys := func(id string) *streams.Topology {
		t, lines := streams.NewTopology("app"), textTopic("lines")
		lines.Key = withSchemaID(id)
		streams.Count(streams.From(t, lines), "n")
		return t
	}
	table := streams.NewTopology("app")
	streams.TableFrom(table, "t", textTopic("lines"))
	for want, versions := range map[string][]*streams.Topology{
		"the state of another step": {counting(), topologyOf("app", func(in textStream) { streams.Reduce(in, "n", concat) })},
		"processed without it":      {counting(alsoCounting), counting(), counting(alsoCounting)},
		"without it since":          {counting(movedCounting), counting(), counting(movedCounting)},
		"would miss the first":      {counting(), table},
		"encoded otherwise":         {withKeys("1"), withKeys("2")},
		"has unprocessed records":   {topologyOf("app", func(in textStream) { finalConcat(in.Repartition("moved")) }), counting()},
	} {
		t.Run(want, func(t *testing.T) {
			inWorld(t, []string{"lines", "counts", "out"}, func(w world) {
				w.publish("lines", "1a=1", "1b=1", "1c=1", "1d=1")
				w.run(versions[0])
				old, stop := w.start(versions[len(versions)-2])
				w.publish("lines", "1a=2")
				rejected, stopRejected := w.start(versions[len(versions)-1])
				if rejected.Status().Ready {
					w.Error("got a ready instance, want one that has failed")
				}
				wantErrorWith(w.T, stopRejected(), want)
				if got := old.Status(); got.Counts[streams.Event{Name: streams.EventRejoined}] > 0 || !got.Tasks[0].Running {
					w.Errorf("got %+v at the old instance, want it undisturbed", got)
				}
				w.must(stop())
			})
		})
	}
}

// joinAs joins the group as an instance would that has not looked at it.
func (w world) joinAs(name string, topics ...string) clientinternal.Member {
	m, err := clientinternal.Join(w.Context(), w.Client, "app", topics, clientinternal.MemberName(name), client.Copartitioned())
	w.must(err)
	time.Sleep(time.Second)
	return m
}

func TestOneOfTwoTopologiesInAGroupLeaves(t *testing.T) {
	for name, test := range map[string]struct {
		topics []string
		leaves bool
	}{
		"other#topology-00000000": {[]string{"lines"}, true},
		"other#topology-ffffffff": {[]string{"lines"}, false},
		"earlier, more topics":    {[]string{"lines", "counts"}, true},
		"earlier, same topics":    {[]string{"lines"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "counts"}, func(w world) {
				app, stop := w.start(counting())
				other := w.joinAs(name, test.topics...)
				group, err := w.Admin().Group(w.Context(), "app")
				w.must(err)
				if (len(group.Members) == 1) != test.leaves {
					w.Errorf("got the members %v, want the instance to leave: %t", group.Members, test.leaves)
				}
				if test.leaves {
					w.wantWaiting(app)
				}
				w.must(other.Leave())
				time.Sleep(2 * time.Second)
				w.wantTasks(app, 4)
				w.must(stop())
			})
		})
	}
}

// Either may join first and run for a moment, so neither has state that the other lacks.
func TestTopologiesThatStartAtOnceNeverShareTheTasks(t *testing.T) {
	inWorld(t, []string{"lines", "other", "counts"}, func(w world) {
		wider := counting()
		textsOf(wider, "other")
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		working, waiting, ended := streams.New(w.Client, counting()), streams.New(w.Client, wider), make(chan error)
		for _, app := range []*streams.App{working, waiting} {
			go func() { ended <- app.Run(ctx) }()
		}
		time.Sleep(2 * time.Second)
		want := map[string]int64{}
		w.publishRound("lines", want)
		if len(working.Status().Tasks) == 0 {
			working, waiting = waiting, working
		}
		w.wantEvents(working, streams.EventProcessed, "lines", 20)
		w.wantWaiting(waiting)
		cancel()
		w.must(errors.Join(<-ended, <-ended))
		w.wantCounts(want)
	})
}
