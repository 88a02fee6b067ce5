package streams_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// byCRC is librdkafka's default partitioner.
func byCRC(m *client.Message, partitions int) int32 {
	return int32(hash(string(m.Key)) % uint32(partitions))
}

func (w world) publishKeys(topic string, keys int, value []byte, partitioner client.Partitioner) {
	p := w.Publisher(client.PartitionBy(partitioner))
	for n := range keys {
		_, err := p.Publish(w.Context(), client.Message{Topic: topic, Key: fmt.Append(nil, n), Value: value})
		w.must(err)
	}
}

func TestJoinFailsIfItsSidesDisagreeOnAPartitionAndItsRemedyWorks(t *testing.T) {
	for name, by := range map[string][2]client.Partitioner{
		"stream": {byCRC, client.ByKey}, "table": {client.ByKey, byCRC}, "both": {byCRC, byCRC},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"orders", "users", "out"}, func(w world) {
				w.publishKeys("users", 40, []byte("user"), by[1])
				w.publishKeys("users", 10, nil, by[1])
				w.publishKeys("orders", 40, []byte("order"), by[0])
				direct, moved := streams.NewTopology("app"), streams.NewTopology("app")
				joinOf(textsOf(direct, "orders"), streams.TableFrom(direct, "users", textTopic("users")))
				joinOf(textsOf(moved, "orders").Repartition("orders"), streams.RepartitionedTableFrom(moved, "users", textTopic("users")))
				if name == "both" {
					w.run(direct)
					w.wantRecords("out", 40)
					w.wantFailure(moved, "reset the application")
				} else {
					w.wantFailure(direct, "disagree on the partition of a key")
					w.wantRecords("out", 0)
				}
				w.must(streams.Reset(w.Context(), w.Client, moved))
				w.recreate("out")
				_, stop := w.start(moved)
				time.Sleep(idleWait)
				w.must(stop())
				w.wantValues("out", append(slices.Repeat([]string{"order alone"}, 10), slices.Repeat([]string{"order user"}, 30)...)...)
			})
		})
	}
}

func TestJoinFailsIfOnlyOneSideIsRepartitionedOrComesLater(t *testing.T) {
	for name, orders := range map[string]func(textStream) textStream{
		"later":         func(s textStream) textStream { return s },
		"repartitioned": func(s textStream) textStream { return s.Repartition("orders") },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"orders", "users", "out"}, func(w world) {
				topology := streams.NewTopology("app")
				joinOf(orders(textsOf(topology, "orders")), streams.TableFrom(topology, "users", textTopic("users")))
				w.publishKeys("users", 40, []byte("user"), byCRC)
				_, stop := w.start(topology)
				time.Sleep(idleWait)
				w.publishKeys("orders", 40, []byte("order"), client.ByKey)
				time.Sleep(idleWait)
				wantErrorWith(w.T, stop(), "disagree on the partition of a key")
			})
		})
	}
}

func TestKeysInOtherPartitionsDoNotFailAnApplicationWithRightResults(t *testing.T) {
	join := func(t *streams.Topology) {
		joinOf(textsOf(t, "orders"), streams.TableFrom(t, "users", textTopic("users")))
	}
	for name, test := range map[string]struct {
		steps   func(*streams.Topology)
		prepare func(world)
		results int
	}{
		"a processor": {func(t *streams.Topology) {
			forward := textProcessor{OnRecord: func(_ context.Context, p echoing, r textRecord) error { return p.Emit(r) }}
			streams.Process(textsOf(t, "orders").Merge(textsOf(t, "users")), "p", forward).To(outTopic)
		}, func(w world) { w.publishKeys("users", 40, []byte("user"), byCRC) }, 80},
		"outdated rows": {join, func(w world) {
			w.publishKeys("users", 40, []byte("user"), byCRC)
			w.publishKeys("users", 40, []byte("user"), client.ByKey)
		}, 40},
		"skipped records": {func(t *streams.Topology) {
			streams.Count(textsOf(t, "orders").Merge(textsOf(t, "users")), "n").
				To(serde.Topic[string, int64]{Name: "out", Value: serde.Int64()})
		}, func(w world) {
			w.publishKeys("users", 40, []byte("user"), byCRC)
			w.moveGroup("users", client.Latest())
			p := w.Publisher(client.PartitionBy(client.ByPartition))
			for n := range int32(8) { // so that each task has a misplaced key
				_, err := p.Publish(w.Context(), client.Message{Topic: "orders", Partition: n % 4, Key: fmt.Append(nil, "stray", n),
					Value: []byte{}})
				w.must(err)
			}
		}, 48},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"orders", "users", "out"}, func(w world) {
				topology := streams.NewTopology("app")
				test.steps(topology)
				test.prepare(w)
				w.publishKeys("orders", 40, []byte("order"), client.ByKey)
				w.run(topology)
				w.wantRecords("out", test.results)
			})
		})
	}
}

func TestQueryFindsAMisplacedKeyOrFails(t *testing.T) {
	inWorld(t, []string{"users"}, func(w world) {
		topology := streams.NewTopology("app")
		users := streams.TableFrom(topology, "users", textTopic("users"))
		w.publishKeys("users", 40, []byte("user"), byCRC)
		query := func(app *streams.App) (found, misplaced int) {
			for n := range 40 {
				switch _, ok, err := streams.Get(w.Context(), app, users, fmt.Sprint(n)); {
				case ok:
					found++
				case errors.Is(err, streams.ErrMisplaced):
					misplaced++
				case !errors.Is(err, streams.ErrNotHere):
					w.Errorf("key %d: got no value and %v, want a value, ErrMisplaced or ErrNotHere", n, err)
				}
			}
			return found, misplaced
		}
		a, stopA := w.start(topology)
		if found, _ := query(a); found != 40 {
			w.Errorf("got %d keys from the only instance, want 40", found)
		}
		b, stopB := w.start(topology)
		if found, misplaced := query(b); found == 0 || misplaced == 0 {
			w.Errorf("got %d keys and %d times ErrMisplaced from restored state, want some of each", found, misplaced)
		}
		w.must(errors.Join(stopA(), stopB()))
	})
}

func TestLookupReportsKeysOfAnotherSchema(t *testing.T) {
	inWorld(t, []string{"lines", "items"}, func(w world) {
		topology, items := streams.NewTopology("app"), textTopic("items")
		items.Key = withSchemaID("2")
		table := streams.Global(topology, "items", items)
		streams.Lookup(textsOf(topology, "lines"), table, func(k, _ string) string { return k }, joinTexts)
		w.publish("items", "1k=v")
		w.publish("lines", "k=v", "k=v")
		w.wantFailure(topology, "lookups would miss its row", streams.SkipFailed())
		w.publish("items", "2other=v")
		w.wantFailure(topology, "write the row again", streams.SkipFailed())
		w.publish("items", "2k=v")
		w.wantEvents(w.run(topology), streams.EventUnmatched, "items", 0)
	})
}

func TestLookupWorksBehindManyRowsOfAFormerSchema(t *testing.T) {
	inWorld(t, []string{"lines", "items"}, func(w world) {
		topology, items := streams.NewTopology("app"), textTopic("items")
		items.Key = withSchemaID("2")
		table := streams.Global(topology, "items", items)
		streams.Lookup(textsOf(topology, "lines"), table, func(k, _ string) string { return k }, joinTexts)
		for n := range 250 {
			w.publish("items", fmt.Sprintf("1%d=v", n), fmt.Sprintf("2%d=v", n))
		}
		w.publish("lines", "unknown=v")
		w.wantEvents(w.run(topology), streams.EventProcessed, "lines", 1)
	})
}
