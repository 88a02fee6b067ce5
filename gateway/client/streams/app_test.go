package streams_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func textTopic(name string) serde.Topic[string, string] {
	return serde.Topic[string, string]{Name: name, Key: serde.String(), Value: serde.String()}
}

var countsTopic = serde.Topic[string, int64]{Name: "counts", Key: serde.String(), Value: serde.Int64()}

// idleWait is enough for watermarks with the default idle timeout to release the last records.
const idleWait = 10 * time.Second

// world is a cluster in memory, in virtual time.
type world struct {
	*testing.T
	client.Client
	// log may be read while no instance runs.
	log *strings.Builder
}

// inWorld runs a test with topics of four partitions.
func inWorld(t *testing.T, topics []string, test func(w world)) {
	synctest.Test(t, func(t *testing.T) {
		log := &strings.Builder{}
		w := world{t, client.NewMemory().Connect(client.WithLogger(slog.New(slog.NewTextHandler(log, nil)))), log}
		defer w.Close()
		for _, name := range topics {
			w.must(w.Admin().CreateTopic(t.Context(), name, client.TopicConfig{Partitions: 4}))
		}
		test(w)
	})
}

func (w world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// publish publishes "key=value" pairs, and waits until they are processed.
func (w world) publish(topic string, pairs ...string) {
	w.Helper()
	p := w.Publisher()
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		_, err := p.Publish(w.Context(), client.Message{Topic: topic, Key: []byte(key), Value: []byte(value)})
		w.must(err)
	}
	time.Sleep(time.Second)
}

// start runs an instance until stop is called, which returns its error.
func (w world) start(t *streams.Topology, opts ...streams.Option) (app *streams.App, stop func() error) {
	ctx, cancel := context.WithCancel(w.Context())
	app, ended := streams.New(w.Client, t, opts...), make(chan error, 1)
	go func() { ended <- app.Run(ctx) }()
	time.Sleep(time.Second)
	return app, func() error { cancel(); return <-ended }
}

func (w world) read(topic string) (all []client.Message) {
	w.Helper()
	for m, err := range w.Consumer(topic, client.ReadCommitted(), client.UntilEnd()).Messages(w.Context()) {
		w.must(err)
		all = append(all, m)
	}
	return all
}

// wantCounts also requires that each count was written once, in order.
func (w world) wantCounts(want map[string]int64) {
	w.Helper()
	got := map[string]int64{}
	for _, m := range w.read("counts") {
		key, n, err := countsTopic.Decode(w.Context(), m)
		if w.must(err); n != got[key]+1 {
			w.Errorf("got count %d of %s after %d, want the next one", n, key, got[key])
		}
		got[key] = n
	}
	if !maps.Equal(got, want) {
		w.Errorf("got counts %v, want %v", got, want)
	}
}

func (w world) wantFailure(t *streams.Topology, text string, opts ...streams.Option) {
	w.Helper()
	_, stop := w.start(t, opts...)
	if err := stop(); err == nil || !strings.Contains(err.Error(), text) {
		w.Errorf("got %v, want an error with %q", err, text)
	}
}

func wordCount() (*streams.Topology, streams.Table[string, int64]) {
	t := streams.NewTopology("words")
	words := streams.FlatMap(streams.From(t, textTopic("lines")), func(_ context.Context, _, line string) ([]string, error) {
		return strings.Fields(line), nil
	})
	byWord := streams.Rekey(words.WithValues(serde.String()), "by-word", serde.String(), func(_, word string) string { return word })
	counts := streams.Count(byWord, "count")
	counts.To(countsTopic)
	return t, counts
}

func TestInstancesShareTasksAndAnswerForTheirKeys(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		topology, counts := wordCount()
		a, stopA := w.start(topology, streams.Address("a"))
		w.publish("lines", "1=to be or not", "2=to be")
		b, stopB := w.start(topology, streams.Address("b"))
		w.publish("lines", "3=be it or not")
		want := map[string]int64{"to": 2, "be": 3, "or": 2, "not": 2, "it": 1}
		for word, n := range want {
			address, err := streams.Locate(w.Context(), a, counts, word)
			w.must(err)
			owner, other := a, b
			if address == "b" {
				owner, other = b, a
			}
			if got, _, err := streams.Get(w.Context(), owner, counts, word); got != n || err != nil {
				w.Errorf("%s at %s: got %d, %v; want %d", word, address, got, err, n)
			}
			if _, _, err := streams.Get(w.Context(), other, counts, word); !errors.Is(err, streams.ErrNotHere) {
				w.Errorf("%s not at %s: got %v, want ErrNotHere", word, address, err)
			}
		}
		if got := a.Status(); len(got.Tasks) != 4 || got.Counts[streams.Event{Name: streams.EventRestored, Step: "count"}] != 0 {
			w.Errorf("got %+v at the first instance, want four tasks that have kept their state", got)
		}
		w.must(stopA())
		w.publish("lines", "4=to be")
		w.must(stopB())
		want["to"], want["be"] = 3, 4
		w.wantCounts(want)
	})
}

// The group lists the member of a crashed instance until its session ends. A request that is forwarded there would go round in a circle.
func TestLocateNamesAnInstanceToItselfOnlyIfItCanAnswer(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		topology, counts := wordCount()
		listed, stop := w.start(topology, streams.Address("a"))
		w.publish("lines", "1=be")
		restarted, other := streams.New(w.Client, topology, streams.Address("a")), streams.New(w.Client, topology, streams.Address("b"))
		if address, err := streams.Locate(w.Context(), restarted, counts, "be"); !errors.Is(err, streams.ErrNotHere) {
			w.Errorf("an instance without the task: got %q, %v; want ErrNotHere", address, err)
		}
		for _, app := range []*streams.App{listed, other} {
			if address, err := streams.Locate(w.Context(), app, counts, "be"); address != "a" || err != nil {
				w.Errorf("got %q, %v; want a", address, err)
			}
		}
		w.must(stop())
	})
}

func TestProcessedRecordsLeaveRepartitionTopics(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		topology, _ := wordCount()
		_, stop := w.start(topology)
		w.publish("lines", "1=to be or not")
		before := len(w.read("words-by-word-repartition"))
		time.Sleep(time.Minute)
		if after := len(w.read("words-by-word-repartition")); before != 4 || after != 0 {
			w.Errorf("got %d records and later %d, want 4 and 0", before, after)
		}
		w.must(stop())
	})
}

func TestResetKeepsTheOffsetsIfAChangelogIsProtected(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		topology, _ := wordCount()
		_, stop := w.start(topology)
		w.publish("lines", "1=be be")
		w.must(stop())
		topics, err := w.Admin().Topics(w.Context())
		w.must(err)
		for _, topic := range topics {
			w.must(w.Admin().SetTopicConfigs(w.Context(), topic.Name, map[string]string{"deletion.protection": "true"}))
		}
		err = streams.Reset(w.Context(), w.Client, topology)
		if groups, _ := w.Admin().Groups(w.Context()); err == nil || len(groups) != 1 {
			w.Errorf("got the error %v and the groups %v, want an error and the application's group", err, groups)
		}
	})
}

func TestResetBeginsAnew(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		topology, counts := wordCount()
		app, stop := w.start(topology)
		w.publish("lines", "1=be be")
		if err := streams.Reset(w.Context(), w.Client, topology); !errors.Is(err, client.ErrGroupNotEmpty) {
			w.Errorf("got %v while an instance runs, want ErrGroupNotEmpty", err)
		}
		w.must(stop())
		w.must(errors.Join(streams.Reset(w.Context(), w.Client, topology), streams.Reset(w.Context(), w.Client, topology)))
		ctx, cancel := context.WithTimeout(w.Context(), 2*time.Second)
		defer cancel()
		go func() { // the same instance, with its stores
			time.Sleep(time.Second)
			if got, _, err := streams.Get(ctx, app, counts, "be"); got != 2 || err != nil {
				w.Errorf("got %d, %v; want 2", got, err)
			}
		}()
		w.must(app.Run(ctx))
		if got := len(w.read("counts")); got != 4 {
			w.Errorf("got %d results, want the first two again", got)
		}
	})
}

func TestStateThatDoesNotBelongToItsStepStopsTheApplication(t *testing.T) {
	build := func(steps func(in streams.Stream[string, string])) *streams.Topology {
		t := streams.NewTopology("app")
		steps(streams.From(t, textTopic("lines")))
		return t
	}
	counting := build(func(in streams.Stream[string, string]) { streams.Count(in, "s") })
	for name, test := range map[string]func(w world){
		"another kind of step": func(w world) {
			w.wantFailure(build(func(in streams.Stream[string, string]) {
				streams.CountWindows(in, "s", streams.Tumbling(time.Hour).Grace(0))
			}),
				"has the state of another step")
		},
		"a deleted changelog": func(w world) {
			w.must(w.Admin().DeleteTopic(w.Context(), "app-s-changelog"))
			w.wantFailure(counting, "is lost")
		},
		"a deleted group": func(w world) {
			w.must(w.Admin().DeleteGroup(w.Context(), "app"))
			w.wantFailure(counting, "would count twice")
		},
		"more partitions": func(w world) {
			w.must(w.Admin().AddPartitions(w.Context(), "lines", 5))
			w.wantFailure(counting, "keys have moved")
		},
		"a step that was left out for a while": func(w world) {
			_, stop := w.start(build(func(streams.Stream[string, string]) {}))
			w.publish("lines", "k=v")
			w.must(stop())
			w.wantFailure(counting, "processed without it")
		},
		"foreign records": func(w world) {
			w.publish("app-s-changelog", "a=b")
			w.wantFailure(counting, "no record of a changelog")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines"}, func(w world) {
				_, stop := w.start(counting)
				w.publish("lines", "k=v")
				w.must(stop())
				test(w)
			})
		})
	}
}

func joinOf(left streams.Stream[string, string], table streams.Table[string, string]) {
	streams.LeftJoin(left, table, func(_ context.Context, _, v string, t *string) (string, error) {
		if t == nil {
			return v + " alone", nil
		}
		return v + " " + *t, nil
	}).To(textTopic("out"))
}

func TestJoinNeedsCopartitionedTopics(t *testing.T) {
	inWorld(t, []string{"users", "out"}, func(w world) {
		w.must(w.Admin().CreateTopic(w.Context(), "orders", client.TopicConfig{Partitions: 3}))
		direct, moved := streams.NewTopology("direct"), streams.NewTopology("moved")
		joinOf(streams.From(direct, textTopic("orders")), streams.TableFrom(direct, "users", textTopic("users")))
		w.wantFailure(direct, "orders has 3, users has 4: call Repartition")
		joinOf(streams.From(moved, textTopic("orders")).Repartition("orders"), streams.TableFrom(moved, "users", textTopic("users")))
		_, stop := w.start(moved)
		w.publish("users", "ann=Ann", "bob=Bob", "eve=Eve")
		w.publish("orders", "ann=1", "bob=2", "eve=3")
		time.Sleep(idleWait)
		w.must(stop())
		for _, m := range w.read("out") {
			if strings.HasSuffix(string(m.Value), "alone") {
				w.Errorf("got %q for %s, want it joined", m.Value, m.Key)
			}
		}
		if got := len(w.read("out")); got != 3 {
			w.Errorf("got %d results, want 3", got)
		}
	})
}

func TestBacklogsAreMergedByTime(t *testing.T) {
	inWorld(t, []string{"users", "orders", "out"}, func(w world) {
		const rounds = 3000 // more than one fetch has
		p := w.Publisher()
		for n := range rounds {
			for _, topic := range []string{"users", "orders"} {
				p.PublishAsync(w.Context(), client.Message{Topic: topic, Key: []byte("k"), Value: fmt.Append(nil, n),
					Time: time.UnixMilli(int64(n))})
			}
		}
		topology := streams.NewTopology("app")
		joinOf(streams.From(topology, textTopic("orders")), streams.TableFrom(topology, "users", textTopic("users")))
		_, stop := w.start(topology)
		w.must(stop())
		out := w.read("out")
		for n := range rounds {
			if want := fmt.Sprint(n, " ", n); n >= len(out) || string(out[n].Value) != want {
				w.Fatalf("got %d results, of which number %d is not %q", len(out), n, want)
			}
		}
	})
}

func TestMaxIdleWaitsForAnEmptyInput(t *testing.T) {
	inWorld(t, []string{"users", "orders", "out"}, func(w world) {
		topology := streams.NewTopology("app")
		joinOf(streams.From(topology, textTopic("orders")), streams.TableFrom(topology, "users", textTopic("users")))
		_, stop := w.start(topology, streams.MaxIdle(5*time.Second))
		w.publish("orders", "ann=1")
		_, err := w.Publisher().Publish(w.Context(), client.Message{Topic: "users", Key: []byte("ann"), Value: []byte("Ann"),
			Time: time.UnixMilli(1)})
		w.must(err)
		time.Sleep(10 * time.Second)
		w.must(stop())
		if got := w.read("out"); len(got) != 1 || string(got[0].Value) != "1 Ann" {
			w.Errorf("got %v, want the order with the user that came later", got)
		}
	})
}

func TestWindowsStayClosedAfterARestartAndCloseInSilence(t *testing.T) {
	inWorld(t, []string{"clicks", "out", "late"}, func(w world) {
		topology := streams.NewTopology("app")
		streams.CountWindows(streams.From(topology, textTopic("clicks")), "n",
			streams.Tumbling(time.Minute).Grace(0).Final().LateTo("late")).
			To(serde.Topic[streams.Windowed[string], int64]{Name: "out", Key: streams.WindowKeys(serde.String()), Value: serde.Int64()})
		click := func(seconds ...int64) {
			for _, at := range seconds {
				_, err := w.Publisher().Publish(w.Context(), client.Message{Topic: "clicks", Key: []byte("k"), Value: []byte{},
					Time: time.Unix(at, 0)})
				w.must(err)
			}
			time.Sleep(time.Second)
		}
		want := func(results, late int) {
			w.Helper()
			if got, gotLate := len(w.read("out")), len(w.read("late")); got != results || gotLate != late {
				w.Errorf("got %d results and %d late records, want %d and %d", got, gotLate, results, late)
			}
		}
		_, stop := w.start(topology)
		click(1, 2, 61)
		time.Sleep(5 * time.Minute)
		want(1, 0)
		w.must(stop())
		_, stop = w.start(topology, streams.CloseAfterSilence(10*time.Second))
		click(3)
		time.Sleep(50 * time.Second)
		want(1, 1)
		time.Sleep(10 * time.Second)
		want(2, 1)
		w.must(stop())
	})
}

func TestFailedRecordStopsTheApplicationOrIsADeadLetter(t *testing.T) {
	inWorld(t, []string{"lines", "counts", "dead"}, func(w world) {
		topology := streams.NewTopology("app")
		checked := streams.From(topology, textTopic("lines")).Filter(func(_, v string) bool { return v[0] > 0 })
		streams.Count(checked, "n").To(countsTopic)
		w.publish("lines", "k=a", "k=", "k=b")
		w.wantFailure(topology, "in step filter: panic: runtime error")
		app, stop := w.start(topology, streams.DeadLetters("dead"))
		w.must(stop())
		w.wantCounts(map[string]int64{"k": 2})
		dead := w.read("dead")
		if len(dead) != 1 || app.Status().Counts[streams.Event{Name: streams.EventFailed, Step: "filter"}] != 1 {
			w.Fatalf("got dead letters %v and %v, want one", dead, app.Status().Counts)
		}
		if got, _ := dead[0].Header("__streams.errors.offset"); string(got) != "1" {
			w.Errorf("got offset %q in the dead letter, want 1", got)
		}
	})
}

func TestGlobalTableIsCompleteBeforeTheFirstLookup(t *testing.T) {
	inWorld(t, []string{"orders", "items", "out"}, func(w world) {
		topology := streams.NewTopology("app")
		items := streams.Global(topology, "items", textTopic("items"))
		streams.Lookup(streams.From(topology, textTopic("orders")), items, func(_, item string) string { return item },
			func(_ context.Context, _, _, name string) (string, error) { return name, nil }).To(textTopic("out"))
		w.publish("orders", "ann=1", "ann=2")
		w.publish("items", "1=apple", "2=pear")
		app, stop := w.start(topology, streams.AtLeastOnce())
		w.publish("items", "1=plum")
		w.publish("orders", "ann=1")
		row, _, err := streams.Get(w.Context(), app, items, "2")
		w.must(errors.Join(err, stop()))
		for _, m := range w.read("out") {
			row += " " + string(m.Value)
		}
		if want := "pear apple pear plum"; row != want {
			w.Errorf("got %q, want %q", row, want)
		}
	})
}

func TestBacklogInOrderIsNotLateAfterRepartitioning(t *testing.T) {
	inWorld(t, []string{"clicks"}, func(w world) {
		const records = 12_000
		p := w.Publisher()
		for n := range records {
			p.PublishAsync(w.Context(), client.Message{Topic: "clicks", Key: fmt.Append(nil, n), Value: fmt.Append(nil, n%7),
				Time: time.Unix(int64(n), 0)})
		}
		topology := streams.NewTopology("app")
		clicks := streams.From(topology, textTopic("clicks"))
		byPage := streams.Rekey(clicks, "by-page", serde.String(), func(_, v string) string { return v })
		streams.CountWindows(byPage, "n", streams.Tumbling(time.Minute).Grace(0))
		app, stop := w.start(topology)
		time.Sleep(idleWait)
		w.must(stop())
		counts := app.Status().Counts
		late, all := counts[streams.Event{Name: streams.EventLate, Step: "n"}],
			counts[streams.Event{Name: streams.EventProcessed, Step: "app-by-page-repartition"}]
		if late != 0 || all != records {
			w.Errorf("got %d late records of %d, want 0 of %d", late, all, records)
		}
	})
}

func TestRenamedTableDoesNotBeginEmpty(t *testing.T) {
	inWorld(t, []string{"users"}, func(w world) {
		before, after := streams.NewTopology("app"), streams.NewTopology("app")
		streams.TableFrom(before, "one", textTopic("users"))
		streams.TableFrom(after, "other", textTopic("users"))
		_, stop := w.start(before)
		w.publish("users", "ann=Ann")
		w.must(stop())
		w.wantFailure(after, "would miss the first 1 offsets")
	})
}

func TestFilteredRecordDoesNotAdvanceStreamTime(t *testing.T) {
	topology, in := streams.NewTopology("app"), textTopic("clicks")
	plausible := streams.From(topology, in).Filter(func(_, v string) bool { return v != "future" })
	streams.CountWindows(plausible, "n", streams.Tumbling(time.Minute).Grace(0))
	d, err := streams.NewDriver(topology, streams.CloseAfterSilence(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(streams.Send(d, in, "k", "", time.Unix(1, 0)), streams.Send(d, in, "k", "future", time.Unix(3000, 0)),
		d.Advance(2*time.Second), streams.Send(d, in, "k", "", time.Unix(4, 0)))
	if got := d.Counts()[streams.Event{Name: streams.EventLate, Step: "n"}]; got != 0 || err != nil {
		t.Errorf("got %d late records and %v, want none", got, err)
	}
}

func TestTasksOfIndependentPartsAreSpreadEvenly(t *testing.T) {
	inWorld(t, nil, func(w world) {
		topology := streams.NewTopology("app")
		for _, part := range []string{"a", "b", "c", "d"} {
			w.create("left-"+part, 2)
			w.create("right-"+part, 2)
			textsOf(topology, "left-"+part).Merge(textsOf(topology, "right-"+part))
		}
		var apps []*streams.App
		for range 4 {
			app, stop := w.start(topology)
			defer func() { w.must(stop()) }()
			apps = append(apps, app)
		}
		for _, app := range apps {
			if got := app.Status().Tasks; len(got) != 2 {
				w.Errorf("got the tasks %+v, want two of the eight", got)
			}
		}
	})
}
