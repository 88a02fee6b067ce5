package streams_test

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

// moveGroup sets the offsets of a topic as a tool does.
func (w world) moveGroup(topic string, to client.Start) {
	offsets, err := w.Admin().Offsets(w.Context(), topic, to)
	w.must(err)
	next := map[client.TopicPartition]int64{}
	for partition, offset := range offsets {
		next[client.TopicPartition{Topic: topic, Partition: partition}] = offset
	}
	w.must(client.SetGroupOffsets(w.Context(), w.Client, "app", next))
}

var countingShapes = map[string]func() *streams.Topology{
	"direct": func() *streams.Topology { return counting() },
	"repartitioned": func() *streams.Topology {
		return topologyOf("app", func(in textStream) { streams.Count(in.Repartition("moved"), "n").To(countsTopic) })
	},
}

func TestOffsetsBeforeThoseOfTheStateFailUntilThePrintedOnesAreSet(t *testing.T) {
	for name, topology := range countingShapes {
		for mode, opts := range map[string][]streams.Option{"exactly once": nil, "at least once": {streams.AtLeastOnce()}} {
			t.Run(name+", "+mode, func(t *testing.T) {
				inWorld(t, []string{"lines", "counts"}, func(w world) {
					want := map[string]int64{}
					w.publishRound("lines", want)
					w.run(topology(), opts...)
					w.moveGroup("lines", client.Earliest())
					_, stop := w.start(topology(), opts...)
					err := stop()
					wantErrorWith(w.T, err, "would count twice")
					printed := map[client.TopicPartition]int64{}
					for _, row := range regexp.MustCompile(`(\w+),(\d+),(\d+)`).FindAllStringSubmatch(fmt.Sprint(err), -1) {
						partition, _ := strconv.Atoi(row[2])
						printed[client.TopicPartition{Topic: row[1], Partition: int32(partition)}], _ = strconv.ParseInt(row[3], 10, 64)
					}
					w.must(client.SetGroupOffsets(w.Context(), w.Client, "app", printed))
					w.publishRound("lines", want)
					w.run(topology(), opts...)
					w.wantCounts(want)
					w.wantLogged("level=WARN", 0)
				})
			})
		}
	}
}

func TestOffsetsMayBeMovedForward(t *testing.T) {
	for name, topology := range countingShapes {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "counts"}, func(w world) {
				want := map[string]int64{}
				w.publishRound("lines", want)
				w.run(topology())
				w.publishRound("lines", map[string]int64{})
				w.moveGroup("lines", client.Latest())
				w.publishRound("lines", want)
				w.run(topology())
				w.wantCounts(want)
				w.wantLogged("level=WARN", 0)
			})
		})
	}
}

func TestOffsetsMayBeSetBackWhereNothingCountsTwice(t *testing.T) {
	inWorld(t, []string{"lines", "users", "counts"}, func(w world) {
		with := func(table string) *streams.Topology {
			t := streams.NewTopology("app")
			streams.Count(streams.Join(textsOf(t, "lines"), streams.TableFrom(t, table, textTopic("users")), joinTexts), "n").
				To(countsTopic)
			return t
		}
		w.publish("users", "ann=Ann")
		w.publish("lines", "ann=1")
		w.run(with("one"))
		w.wantFailure(with("other"), "set the offsets of group app for that topic to 0")
		w.moveGroup("users", client.Earliest())
		w.publish("lines", "ann=2")
		w.run(with("other"))
		w.wantCounts(map[string]int64{"ann": 2})
	})
}

func TestDeletedInputFailsOnceAndKeepsTheProgress(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		want := map[string]int64{}
		w.publishRound("lines", want)
		w.run(counting())
		w.publishRound("lines", map[string]int64{})
		(&deployment{world: w}).expire("lines")
		app, stop := w.start(counting())
		if err := stop(); !errors.Is(err, client.ErrOffsetOutOfRange) {
			w.Errorf("got %v, want ErrOffsetOutOfRange", err)
		}
		w.wantEvents(app, streams.EventLost, "lines", 20)
		if _, err := streams.PlanReset(w.Context(), w.Client, "app", client.Earliest()); err != nil {
			w.Errorf("got %v, want offsets that still say what the application is", err)
		}
		w.publishRound("lines", want)
		w.run(counting())
		w.wantCounts(want)
	})
}

func TestRecordsThatWereDeletedBeforeTheFirstStartAreNoLoss(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		w.publishRound("lines", map[string]int64{})
		(&deployment{world: w}).expire("lines")
		for range 2 {
			w.run(counting())
			time.Sleep(time.Second)
		}
	})
}
