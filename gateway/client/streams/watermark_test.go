package streams_test

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/long"
)

var watermarks = streams.Watermarks(time.Second)

func hash(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

func spread[K any](s streams.Stream[K, string], step string, keys uint32) textStream {
	return streams.Rekey(s.WithValues(serde.String()), step, serde.String(), func(_ K, v string) string {
		return fmt.Sprint(hash(step+v) % keys)
	})
}

// digest has final results that depend on each record, and on their order.
func digest(s textStream, step string, w streams.Windows) streams.Stream[streams.Windowed[string], string] {
	return streams.ReduceWindows(s, step, w.Final(), func(a, b string) string { return fmt.Sprint(hash(a + " " + b)) }).Updates()
}

func withPartner(_ context.Context, _, l string, r *string) (string, error) {
	if r == nil {
		return l, nil
	}
	return l + "+" + *r, nil
}

type echoing = *streams.Context[string, string, string]

var echo = streams.Processor[string, string, string, string]{
	OnRecord: func(_ context.Context, p echoing, r textRecord) error {
		return errors.Join(p.Emit(r), p.SetTimer(streams.Timer[string]{Key: r.Value, At: r.Time.Add(3500 * time.Millisecond)}))
	},
	OnTimer: func(_ context.Context, p echoing, timer streams.Timer[string]) error {
		return p.Emit(textRecord{Key: timer.Key, Value: fmt.Sprint(timer.Key, p.StreamTime().UnixMilli())})
	},
}

// firstStages lead to a last Rekey and a window without a grace period.
var firstStages = map[string]func(t *streams.Topology, in textStream) textStream{
	"rekey": func(_ *streams.Topology, in textStream) textStream { return spread(spread(in, "a", 11), "z", 3) },
	"windows": func(_ *streams.Topology, in textStream) textStream {
		return spread(digest(spread(in, "a", 11), "w", streams.Hopping(14*time.Second, 7*time.Second).Grace(time.Second)), "z", 3)
	},
	"sessions": func(_ *streams.Topology, in textStream) textStream {
		return spread(digest(spread(in, "a", 11), "w", streams.Sessions(5*time.Second).Grace(0)), "z", 3)
	},
	"timers": func(_ *streams.Topology, in textStream) textStream {
		return spread(streams.Process(spread(in, "a", 11), "p", echo), "z", 3)
	},
	"join of streams": func(t *streams.Topology, in textStream) textStream {
		other := spread(spread(textsOf(t, "other"), "b", 7), "c", 5)
		return spread(streams.LeftJoinStreams(spread(in, "a", 5), other, "j", streams.Within(4*time.Second, 0), withPartner), "z", 3)
	},
	"join with a table": func(t *streams.Topology, in textStream) textStream {
		return spread(streams.LeftJoin(spread(in, "a", 20), streams.TableFrom(t, "t", textTopic("other")), withPartner), "z", 3)
	},
}

// reprocess returns the sorted results of instances that differ in speed, and restart if there are several.
func reprocess(t *testing.T, stage string, instances, disorder int, seed uint64) (results []string, late int64) {
	inWorld(t, []string{"lines", "other", "out"}, func(w world) {
		input, faults := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
		for n := range 600 {
			at := 60 + n/4*2 - input.IntN(disorder+1)
			w.publishAt([]string{"lines", "lines", "other"}[n%3], fmt.Sprint(input.IntN(20)), fmt.Sprint(n), int64(at)*1000)
		}
		var apps []*streams.App
		stops := make([]func() error, instances)
		for n := range 2*instances - 1 {
			topology, pace := streams.NewTopology("app"), time.Duration(5+faults.IntN(100))*time.Millisecond
			in := textsOf(topology, "lines").Filter(func(_, _ string) bool { time.Sleep(pace); return true })
			digest(firstStages[stage](topology, in), "last", streams.Tumbling(10*time.Second).Grace(0)).To(windowsOut)
			if n >= instances {
				w.must(stops[n%instances]())
			}
			app, stop := w.start(topology, watermarks)
			apps, stops[n%instances] = append(apps, app), stop
		}
		w.awaitIdle("lines", 400, apps...)
		for _, stop := range stops {
			w.must(stop())
		}
		for _, app := range apps {
			for _, step := range []string{"w", "j", "last"} {
				late += app.Status().Counts[streams.Event{Name: streams.EventLate, Step: step}]
			}
		}
		for _, m := range w.read("out") {
			results = append(results, fmt.Sprintf("%x=%s", m.Key, m.Value))
		}
	})
	slices.Sort(results)
	return results, late
}

// awaitIdle waits until instances have processed so many records of a topic, and the idle timeout has released the last ones.
func (w world) awaitIdle(topic string, records int64, apps ...*streams.App) {
	for seconds, sum := 0, int64(0); sum < records && seconds < 100; seconds++ {
		time.Sleep(time.Second)
		sum = 0
		for _, app := range apps {
			sum += app.Status().Counts[streams.Event{Name: streams.EventProcessed, Step: topic}]
		}
	}
	time.Sleep(4 * time.Second)
}

func TestResultsWithWatermarksDependOnNeitherInstancesNorTheirSpeed(t *testing.T) {
	for stage := range firstStages {
		for seed := range uint64(long.Size(2, 6)) {
			t.Run(fmt.Sprint(stage, " ", seed), func(t *testing.T) {
				disorder := int(seed%2) * 20
				want, wantLate := reprocess(t, stage, 1, disorder, seed)
				if len(want) < 50 || (wantLate > 0) != (disorder > 0) {
					t.Errorf("got %d results and %d late records, want at least 50, and late ones only from disorder", len(want), wantLate)
				}
				if got, late := reprocess(t, stage, 3+int(seed%3), disorder, seed); !slices.Equal(got, want) || late != wantLate {
					t.Errorf("got %d late records and %q, want %d and %q as from one instance", late, got, wantLate, want)
				}
			})
		}
	}
}

// funnel sends all records to one task, which writes their values in its order. The first one takes a while.
func funnel(first time.Duration) *streams.Topology {
	return topologyOf("app", func(in textStream) {
		in = in.Filter(func(_, _ string) bool { time.Sleep(first); first = 0; return true })
		streams.Map(spread(in, "moved", 1), func(_ context.Context, _, v string) (string, error) {
			return strings.TrimSpace(v), nil
		}).To(outTopic)
	})
}

func (w world) wantSequence(length int) {
	w.Helper()
	w.wantRecords("out", length)
	for n, m := range w.read("out") {
		if string(m.Value) != strconv.Itoa(n) || len(m.Headers) > 0 {
			w.Fatalf("got %q with the headers %v, want %d and none", m.Value, m.Headers, n)
		}
	}
}

// All partitions are idle when the backlog comes, which is several times what channels hold.
func TestSenderMayBeAheadByMoreThanIsKeptInMemory(t *testing.T) {
	for slow := range 2 {
		inWorld(t, []string{"lines", "out"}, func(w world) {
			a, stopA := w.start(funnel(time.Duration(slow)*4*time.Second), watermarks)
			b, stopB := w.start(funnel(time.Duration(1-slow)*4*time.Second), watermarks)
			time.Sleep(3 * time.Second)
			for n := range 5000 {
				w.publishAt("lines", fmt.Sprint(n), fmt.Sprintf("%-4000d", n), int64(n))
			}
			w.awaitIdle("lines", 5000, a, b)
			w.must(errors.Join(stopA(), stopB()))
			w.wantSequence(5000)
		})
	}
}

func TestEmptyPartitionHoldsRecordsBackUntilItIsIdle(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.publishAt("lines", "k", "0", 1)
		app, stop := w.start(funnel(0), streams.Watermarks(10*time.Second))
		w.wantSequence(0)
		if got, want := fmt.Sprint(app.Status().Tasks), "the watermark of the task for lines["; !strings.Contains(got, want) {
			w.Errorf("got the tasks %s, want one that waits for %q", got, want)
		}
		time.Sleep(10 * time.Second)
		w.wantSequence(1)
		w.publishAt("lines", "k", "1", 2)
		time.Sleep(6 * time.Second)
		w.wantSequence(2)
		w.must(stop())
	})
}

func TestSilenceClosesWindowsThroughWatermarks(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.publishAt("lines", "k", "a", 1)
		w.publishAt("lines", "k", "future", time.Now().Add(50*time.Minute).UnixMilli())
		w.publishAt("lines", "k", "b", 2)
		_, stop := w.start(topologyOf("app", func(in textStream) {
			finalConcat(in.Filter(func(_, v string) bool { return v != "future" }).Repartition("a").Repartition("b"))
		}), watermarks, streams.CloseAfterSilence(5*time.Second))
		time.Sleep(3 * time.Second)
		w.wantValues("out")
		time.Sleep(5 * time.Second)
		w.wantValues("out", concat("a", "b"))
		w.must(stop())
	})
}

func TestTaskThatGetsNoWatermarksSaysSo(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		_, stopA := w.start(copyThrough("moved"), watermarks)
		_, stopB := w.start(copyThrough("moved"))
		w.publishBacklog("lines", 20, 1)
		time.Sleep(70 * time.Second)
		w.must(stopB())
		time.Sleep(3 * time.Second)
		w.must(stopA())
		w.wantLogged("have the option Watermarks", 2)
		w.wantRecords("out", 20)
	})
}

func TestWatermarksRejectWhatTheyCannotOrder(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.wantFailure(topologyOf("app", func(in textStream) { in.Merge(byValue(in, "moved")) }), "would wait for itself", watermarks)
		w.run(topologyOf("app", func(in textStream) { in.Repartition("too").Merge(byValue(in, "moved")) }), watermarks)
		w.wantFailure(copyThrough(), "remove MaxIdle", watermarks, streams.MaxIdle(time.Second))
		ownResult := topologyOf("own", func(in textStream) { streams.Join(in, streams.ToTable(byValue(in, "moved"), "t"), joinTexts) })
		w.wantFailure(ownResult, "call Repartition on that side")
		_, err := streams.NewDriver(ownResult)
		wantErrorWith(w.T, err, "call Repartition on that side")
	})
}

func TestHeaderOfAnInputIsNoWatermark(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		_, err := w.Publisher().Publish(w.Context(), client.Message{Topic: "lines", Key: []byte("k"), Value: []byte("0"),
			Headers: []client.Header{{Key: "__streams.watermark", Value: []byte("0 1 1 1")}}})
		w.must(err)
		w.run(funnel(0))
		w.wantSequence(1)
	})
}
