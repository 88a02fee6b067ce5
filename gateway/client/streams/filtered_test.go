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
)

// noise is the value of records that are filtered out.
const noise = "noise"

func withoutNoise(in textStream) textStream {
	return in.Filter(func(_, v string) bool { return v != noise })
}

// publishIn publishes a record with the key "k" to a partition of lines.
func (w world) publishIn(partition int32, value string, second int64) {
	_, err := w.Publisher(client.PartitionBy(client.ByPartition)).Publish(w.Context(), client.Message{Topic: "lines", Partition: partition,
		Key: []byte("k"), Value: []byte(value), Time: time.Unix(second, 0)})
	w.must(err)
}

// publishNoise keeps a partition busy for twice the idle timeout, with records from a second on.
func (w world) publishNoise(partition int32, second int64) {
	for n := range int64(10) {
		w.publishIn(partition, noise, second+n)
		time.Sleep(time.Second)
	}
}

func TestDroppedRecordMakesNoOtherLate(t *testing.T) {
	for name, drop := range map[string]func(textStream) textStream{
		"filter": withoutNoise,
		"branch": func(in textStream) textStream { return in.Branch(func(_, v string) bool { return v == noise })[1] },
		"flat map": func(in textStream) textStream {
			return streams.FlatMap(in, func(_ context.Context, _, v string) ([]string, error) {
				return map[bool][]string{true: {v}}[v != noise], nil
			}).WithValues(serde.String())
		},
	} {
		for place, move := range map[string]func(textStream) textStream{
			"before the windows":         func(s textStream) textStream { return s },
			"before a repartition topic": func(s textStream) textStream { return s.Repartition("a") },
			"before two":                 func(s textStream) textStream { return s.Repartition("a").Repartition("b") },
		} {
			t.Run(name+" "+place, func(t *testing.T) {
				inWorld(t, []string{"lines", "out"}, func(w world) {
					topology := topologyOf("app", func(in textStream) { finalConcat(move(drop(in))) })
					d, err := streams.NewDriver(topology, watermarks)
					w.must(err)
					for n, value := range []string{"a", noise, "b", "last"} {
						second := []int64{1, 60, 1, 2}[n]
						w.publishIn(0, value, second)
						w.must(streams.Send(d, textTopic("lines"), "k", value, time.Unix(second, 0)))
					}
					if got := d.Messages("out"); len(got) != 1 || string(got[0].Value) != concat("a", "b") {
						w.Errorf("got %v from the Driver, want one result with a and b", got)
					}
					_, stop := w.start(topology, watermarks)
					time.Sleep(idleWait)
					w.must(stop())
					w.wantLogged("after its window has closed", 0)
					if place == "before two" {
						w.wantValues("out", concat("a", "b"), "last")
					} else {
						w.wantValues("out", concat("a", "b"))
					}
				})
			})
		}
	}
}

func concatWithoutNoise(steps ...string) *streams.Topology {
	return topologyOf("app", func(in textStream) {
		in = withoutNoise(in)
		for _, step := range steps {
			in = in.Repartition(step)
		}
		finalConcat(in)
	})
}

func TestDroppedRecordsCloseNoWindowWhileTheOthersPause(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		_, stop := w.start(concatWithoutNoise("a"))
		w.publishIn(0, "a", 1)
		w.publishNoise(0, 60)
		w.publishIn(0, "b", 1)
		w.publishIn(0, "last", 2)
		w.publishNoise(0, 70)
		w.must(stop())
		w.wantValues("out", concat("a", "b"))
	})
}

func TestPartitionOfDroppedRecordsHoldsOthersBackOnlyToTheirTimes(t *testing.T) {
	for _, steps := range [][]string{{"a"}, {"a", "b"}} {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				w.publishIn(0, "a", 50)
				w.publishIn(0, "last", 55)
				_, stopA := w.start(concatWithoutNoise(steps...))
				_, stopB := w.start(concatWithoutNoise(steps...))
				w.publishNoise(1, 10)
				w.wantValues("out")
				w.publishIn(1, "delayed", 20)
				w.publishNoise(1, 60)
				w.wantValues("out", []string{"a", "delayed", "last"}[:1+len(steps)]...)
				w.must(errors.Join(stopA(), stopB()))
			})
		})
	}
}

func TestPartitionOfDroppedRecordsThatAlwaysHasAnOpenTransactionHoldsNothingBack(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		m := client.Message{Topic: "lines", Key: []byte("k"), Value: []byte(noise), Time: time.Unix(60, 0)}
		other := (client.ByKey(&m, 4) + 1) % 4
		w.publishIn(other, "a", 1)
		w.publishIn(other, "last", 2)
		open := w.beginAs("first", m)
		_, stop := w.start(concatWithoutNoise("a"))
		for n := range 15 {
			next := w.beginAs(fmt.Sprint(n), m)
			w.must(open.Commit(w.Context()))
			open = next
			time.Sleep(time.Second)
		}
		w.wantValues("out", "a")
		w.must(errors.Join(stop(), open.Abort(w.Context())))
	})
}

func TestDroppedRecordsReleaseResultsThatWouldBeLateOrWaitForSilence(t *testing.T) {
	for name, test := range map[string]struct {
		topology *streams.Topology
		opts     []streams.Option
	}{
		"silence": {concatWithoutNoise("a"), []streams.Option{streams.CloseAfterSilence(2 * time.Second)}},
		"final results that are repartitioned": {topologyOf("app", func(in textStream) {
			finalConcat(spread(digest(withoutNoise(in), "first", streams.Tumbling(time.Second).Grace(0)), "moved", 1))
		}), nil},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				w.publishIn(0, "a", 1)
				_, stop := w.start(test.topology, test.opts...)
				w.publishNoise(0, 60)
				w.wantValues("out", "a")
				w.must(stop())
			})
		})
	}
}
