package streams_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

func topologyOf(application string, steps func(in textStream)) *streams.Topology {
	t := streams.NewTopology(application)
	steps(streams.From(t, textTopic("lines")))
	return t
}

func copyThrough(steps ...string) *streams.Topology {
	return topologyOf("app", func(in textStream) {
		for _, step := range steps {
			in = in.Repartition(step)
		}
		in.To(outTopic)
	})
}

// run runs an instance for a second.
func (w world) run(t *streams.Topology, opts ...streams.Option) *streams.App {
	w.Helper()
	app, stop := w.start(t, opts...)
	w.must(stop())
	return app
}

func (w world) wantRecords(topic string, want int) {
	w.Helper()
	if got := len(w.read(topic)); got != want {
		w.Errorf("got %d records in %s, want %d", got, topic, want)
	}
}

// leaveUnprocessed leaves two records in the topic of the step "old".
func (w world) leaveUnprocessed() {
	w.publish("lines", "a=1", "b=2")
	w.wantFailure(topologyOf("app", func(in textStream) {
		in.Repartition("old").ForEach(func(context.Context, textRecord) error { return errors.New("not now") })
	}), "not now")
}

func TestUnprocessedRecordsOfARepartitionTopicAreNotLostSilently(t *testing.T) {
	const undrained, deleted = "topic app-old-repartition has unprocessed records", "topic app-old-repartition was deleted"
	otherInput := streams.NewTopology("app")
	streams.From(otherInput, textTopic("other")).To(outTopic)
	for name, test := range map[string]struct {
		next *streams.Topology
		want string
	}{
		"renamed": {copyThrough("new"), undrained}, "removed": {copyThrough(), undrained},
		"removed with its input": {otherInput, undrained},
		"deleted":                {copyThrough("old"), deleted}, "deleted and removed": {copyThrough(), deleted},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "other", "out"}, func(w world) {
				if w.leaveUnprocessed(); test.want == deleted {
					w.must(w.Admin().DeleteTopic(w.Context(), "app-old-repartition"))
				}
				w.wantFailure(test.next, test.want)
				w.wantFailure(test.next, test.want, streams.DiscardRepartitioned("another"))
				if w.run(test.next, streams.DiscardRepartitioned("old")); test.want == undrained {
					w.must(w.Admin().DeleteTopic(w.Context(), "app-old-repartition"))
				}
				w.run(test.next)
			})
		})
	}
}

func TestDrainedRepartitionTopicCanBeLeft(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.leaveUnprocessed()
		w.wantFailure(copyThrough("new"), "until that topic is drained")
		w.run(copyThrough("old"))
		w.run(copyThrough("new"))
		w.must(w.Admin().DeleteTopic(w.Context(), "app-old-repartition"))
		w.run(copyThrough("new"))
		w.wantRecords("out", 2)
	})
}

func TestRecordBehindAnOpenTransactionIsNotLeftBehind(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.run(copyThrough("old"))
		open := w.beginWith(client.Message{Topic: "app-old-repartition", Key: []byte("k")})
		w.publish("app-old-repartition", "k=v")
		_, stop := w.start(copyThrough())
		w.must(open.Abort(w.Context()))
		time.Sleep(10 * time.Second)
		wantErrorWith(w.T, stop(), "has unprocessed records")
	})
}

func (w world) beginWith(m client.Message) *client.Transaction {
	tx, err := client.NewTransactionalPublisher(w.Client, "producer", client.TransactionTimeout(time.Hour)).Begin(w.Context())
	w.must(err)
	_, err = tx.Publish(w.Context(), m)
	w.must(err)
	return tx
}

func TestRepartitionStepIsRenamedInTwoDeployments(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		none := func(_, _ string) bool { return false }
		for _, move := range []func(textStream) textStream{
			func(s textStream) textStream { return s.Repartition("old") },
			func(s textStream) textStream { return s.Repartition("new").Merge(s.Filter(none).Repartition("old")) },
			func(s textStream) textStream { return s.Repartition("new") },
		} {
			w.publish("lines", "k=v")
			w.run(topologyOf("app", func(in textStream) { streams.Count(move(in), "n").To(countsTopic) }))
		}
		w.wantCounts(map[string]int64{"k": 3})
	})
}

func TestInternalTopicOfAnotherApplicationIsNeitherUsedNorDeleted(t *testing.T) {
	for suffix, step := range map[string]func(textStream, string){
		"changelog":   func(in textStream, name string) { streams.Count(in, name) },
		"repartition": func(in textStream, name string) { in.Repartition(name) },
	} {
		for _, partitions := range []int32{4, 2} {
			t.Run(fmt.Sprint(suffix, partitions), func(t *testing.T) {
				inWorld(t, []string{"lines"}, func(w world) {
					w.must(w.Admin().CreateTopic(w.Context(), "other", client.TopicConfig{Partitions: partitions}))
					first, second := topologyOf("shop", func(in textStream) { step(in, "eu-totals") }), streams.NewTopology("shop-eu")
					step(textsOf(second, "other"), "totals")
					w.publish("lines", "k=v")
					w.run(first)
					want := "topic shop-eu-totals-" + suffix + " belongs to the application shop:"
					w.wantFailure(second, want)
					wantErrorWith(w.T, streams.Reset(w.Context(), w.Client, second), want)
					w.run(first)
					w.must(streams.Reset(w.Context(), w.Client, first))
					w.run(second)
				})
			})
		}
	}
}

func TestOpenWindowsHaveTheirResultAfterFinalIsRemoved(t *testing.T) {
	for name, windows := range map[string]streams.Windows{
		"tumbling": streams.Tumbling(time.Second), "sessions": streams.Sessions(time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				with := func(windows streams.Windows) *streams.Topology {
					return topologyOf("app", func(in textStream) { streams.ReduceWindows(in, "w", windows, concat).To(windowsOut) })
				}
				w.publishAt("lines", "k", "a", 0)
				w.run(with(windows.Grace(time.Minute).Final()))
				for n, value := range []string{"b", "c", "d"} { // the second closes the first two windows
					w.publishAt("lines", "k", value, 50_000<<(2*n))
					w.run(with(windows.Grace(time.Minute)))
				}
				w.wantValues("out", "a", "b", "c", "d")
			})
		})
	}
}

func TestGlobalTableWithMovedKeysIsReported(t *testing.T) {
	inWorld(t, []string{"lines", "items"}, func(w world) {
		topology := topologyOf("app", func(textStream) {})
		streams.Global(topology, "items", textTopic("items"))
		w.publish("items", "a=1", "b=2", "c=3", "d=4")
		const warning = "a deleted row may return"
		w.run(topology)
		w.wantLogged(warning, 0)
		w.must(w.Admin().AddPartitions(w.Context(), "items", 7))
		w.run(topology)
		w.wantLogged(warning, 1)
	})
}

func (w world) wantLogged(text string, want int) {
	w.Helper()
	if got := strings.Count(w.log.String(), text); got != want {
		w.Errorf("got %q %d times, want %d, in the log:\n%s", text, got, want, w.log)
	}
}

func TestDeletedOutputIsNotCreatedByWriting(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		_, stop := w.start(copyThrough())
		w.must(w.Admin().DeleteTopic(w.Context(), "out"))
		w.publish("lines", "k=v")
		time.Sleep(5 * time.Second)
		wantErrorWith(w.T, stop(), "topic out does not exist")
	})
}

func TestRepartitionTopicMustKeepEventTimes(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.must(w.Admin().CreateTopic(w.Context(), "app-moved-repartition",
			client.TopicConfig{Partitions: 4, Configs: map[string]string{"message.timestamp.type": "LogAppendTime"}}))
		w.wantFailure(copyThrough("moved"), "has message.timestamp.type=LogAppendTime, want CreateTime")
	})
}

func TestFailedAndLateRecordsCannotLoop(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		w.wantFailure(copyThrough(), "topic lines is an input", streams.DeadLetters("lines"))
		w.wantFailure(topologyOf("app", func(in textStream) {
			streams.CountWindows(in.Repartition("moved"), "n", streams.Tumbling(time.Second).Grace(0).LateTo("lines"))
		}), "writes late records to its input lines")
	})
}

func TestMetadataOfATaskWithTwoHundredStepsFits(t *testing.T) {
	inWorld(t, []string{"lines"}, func(w world) {
		w.run(topologyOf("app", func(in textStream) {
			for n := range 200 {
				streams.Count(in, fmt.Sprint("step", n))
			}
		}))
		group, err := w.Admin().Group(w.Context(), "app")
		if got := len(group.Metadata[client.TopicPartition{Topic: "lines"}]); err != nil || got == 0 || got > 4096 {
			w.Errorf("got metadata of %d bytes and %v, want 1 to 4096", got, err)
		}
	})
}
