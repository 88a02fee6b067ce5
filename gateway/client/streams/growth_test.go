package streams_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/long"
)

// publishRound publishes a record for each of twenty keys, and adds them to counts.
func (w world) publishRound(topic string, counts map[string]int64) {
	var pairs []string
	for n := range 20 {
		pairs = append(pairs, fmt.Sprint("k", n, "=v"))
		counts[fmt.Sprint("k", n)]++
	}
	w.publish(topic, pairs...)
}

func TestStateThatFollowsAGrownInputIsKeptByTheRemedy(t *testing.T) {
	for _, grows := range []string{"while it runs", "while it is stopped"} {
		t.Run(grows, func(t *testing.T) {
			inWorld(t, []string{"lines", "counts"}, func(w world) {
				want := map[string]int64{}
				_, stop := w.start(counting())
				w.publishRound("lines", want)
				if grows == "while it is stopped" {
					w.must(stop())
					stop = func() error { _, stop := w.start(counting()); return stop() }
				}
				w.must(w.Admin().AddPartitions(w.Context(), "lines", 6))
				w.publishRound("lines", want)
				wantErrorWith(w.T, stop(), "put Repartition before the steps with state")
				wantErrorWith(w.T, streams.Reset(w.Context(), w.Client, counting()), "put Repartition before the steps with state")
				_, err := streams.PlanReset(w.Context(), w.Client, "app", client.Earliest())
				wantErrorWith(w.T, err, "put Repartition before the steps with state")
				for range 2 {
					w.run(topologyOf("app", func(in textStream) { streams.Count(in.Repartition("moved"), "n").To(countsTopic) }))
					w.wantCounts(want)
					w.publishRound("lines", want)
				}
			})
		})
	}
}

func TestJoinOfGrownInputsKeepsItsTable(t *testing.T) {
	inWorld(t, []string{"orders", "users", "out"}, func(w world) {
		direct, moved := streams.NewTopology("app"), streams.NewTopology("app")
		joinOf(textsOf(direct, "orders"), streams.TableFrom(direct, "users", textTopic("users")))
		joinOf(textsOf(moved, "orders").Repartition("orders"), streams.RepartitionedTableFrom(moved, "users", textTopic("users")))
		w.publish("users", "ann=Ann", "bob=Bob", "eve=Eve")
		w.run(direct)
		w.must(errors.Join(w.Admin().AddPartitions(w.Context(), "users", 7), w.Admin().AddPartitions(w.Context(), "orders", 7)))
		w.publish("users", "bob=Robert")
		w.publish("orders", "ann=1", "bob=2", "eve=3")
		w.wantFailure(direct, "use RepartitionedTableFrom")
		_, stop := w.start(moved)
		time.Sleep(idleWait)
		w.must(stop())
		w.wantValues("out", "1 Ann", "2 Robert", "3 Eve")
	})
}

func TestResetOfAGrownInputIsAllowedOnceItsOldRecordsAreGone(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		w.publishRound("lines", map[string]int64{})
		w.run(counting())
		(&deployment{world: w}).expire("lines")
		w.must(w.Admin().AddPartitions(w.Context(), "lines", 6))
		w.recreate("counts")
		want := map[string]int64{}
		w.publishRound("lines", want)
		w.must(streams.Reset(w.Context(), w.Client, counting()))
		w.run(counting())
		w.wantCounts(want)
	})
}

// All senders are ahead of the first, so the leads of the receiving task don't fit into the metadata of an offset.
func TestWatermarksServeMoreSendersThanMetadataCanList(t *testing.T) {
	long.Test(t)
	inWorld(t, nil, func(w world) {
		const senders = 1500
		w.create("lines", senders)
		w.create("out", 1)
		w.must(w.Admin().CreateTopic(w.Context(), "app-moved-repartition", client.TopicConfig{Partitions: 1}))
		p := w.Publisher(client.PartitionBy(client.ByPartition))
		publish := func(partition int32, value, second int64) {
			_, err := p.Publish(w.Context(), client.Message{Topic: "lines", Partition: partition, Value: fmt.Append(nil, value),
				Time: time.Unix(second, 0)})
			w.must(err)
		}
		publish(0, senders-1, 2*senders)
		w.run(funnel(0), streams.Watermarks(time.Hour))
		for n := range int32(senders - 1) {
			publish(n+1, int64(n), int64(n))
			publish(n+1, int64(n)+senders, 2*senders+1+int64(n))
		}
		w.run(funnel(0), streams.Watermarks(time.Hour))
		group, err := w.Admin().Group(w.Context(), "app")
		w.must(err)
		if got := group.Metadata[client.TopicPartition{Topic: "app-moved-repartition"}]; len(got) > 100 {
			w.Errorf("got metadata of %d bytes, want one that refers to a record", len(got))
		}
		w.wantSequence(senders)
		_, stop := w.start(funnel(0), watermarks)
		time.Sleep(2 * time.Second)
		w.must(stop())
		w.wantSequence(2*senders - 1)
	})
}

// After doubling, each key stays or goes to a new partition, so none looks misplaced.
func TestWindowsDoNotCloseOnceTheirInputHasGrown(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		hold := make(chan struct{})
		topology := topologyOf("app", func(in textStream) {
			finalConcat(in.Filter(func(_, v string) bool {
				if v == "b" {
					<-hold
				}
				return true
			}))
		})
		key := keyOf(func(m *client.Message) bool { return client.ByKey(m, 8) == client.ByKey(m, 4) })
		w.publishAt("lines", key, "a", 1)
		_, stop := w.start(topology)
		w.publishAt("lines", key, "b", 5000)
		time.Sleep(time.Second)
		w.must(w.Admin().AddPartitions(w.Context(), "lines", 8))
		close(hold)
		time.Sleep(time.Second)
		wantErrorWith(w.T, stop(), "put Repartition before")
		w.wantRecords("out", 0)
	})
}

func keyOf(fits func(*client.Message) bool) string {
	for n := 0; ; n++ {
		if key := fmt.Sprint(n); fits(&client.Message{Key: []byte(key)}) {
			return key
		}
	}
}

func TestRejectedDeploymentAfterGrowthLeavesNoTopicThatSpoilsTheRemedy(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		w.run(counting())
		w.must(w.Admin().AddPartitions(w.Context(), "lines", 6))
		steps := func(in textStream) { alsoCounting(in); streams.Count(in, "n") }
		w.wantFailure(topologyOf("app", steps), "put Repartition before")
		w.run(topologyOf("app", func(in textStream) { steps(in.Repartition("moved")) }))
	})
}

func TestStateOfAnotherPartitionerIsNotMovedBehindARepartition(t *testing.T) {
	for name, step := range map[string]func(textStream){
		"count": func(in textStream) { streams.Count(in, "n") },
		"processor": func(in textStream) {
			streams.Process(in, "n", textProcessor{State: serde.String(), OnRecord: echoRecord})
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines"}, func(w world) {
				direct, moved := topologyOf("app", step), topologyOf("app", func(in textStream) { step(in.Repartition("moved")) })
				w.publishKeys("lines", 40, []byte("v"), byCRC)
				old, stop := w.start(direct)
				w.wantFailure(moved, "not partitioned by murmur2: reset the application")
				w.wantTasks(old, 4)
				w.must(stop())
				w.must(w.Admin().AddPartitions(w.Context(), "lines", 6))
				w.must(w.planReset(client.Earliest()).Execute(w.Context()))
				w.run(moved)
			})
		})
	}
}

func echoRecord(_ context.Context, p echoing, r textRecord) error { return p.Put(r.Key, r.Value) }

func TestAddedRepartitionCanBeRolledBackAndForth(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		want := map[string]int64{}
		for _, shape := range []string{"direct", "repartitioned", "repartitioned", "direct", "repartitioned"} {
			w.publishRound("lines", want)
			w.run(countingShapes[shape]())
		}
		w.wantCounts(want)
	})
}
