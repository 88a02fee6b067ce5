package streams_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// shouting differs from serde.String only for keys that begin with "x".
var shouting = serde.Funcs(func(_ context.Context, _ serde.Field, key string) ([]byte, error) {
	if strings.HasPrefix(key, "x") {
		key = strings.ToUpper(key)
	}
	return []byte(key), nil
}, func(_ context.Context, _ serde.Field, data []byte) (string, error) {
	return strings.ToLower(string(data)), nil
})

func keyedBy(keys serde.Serde[string], t *streams.Topology, topic string) textStream {
	return streams.From(t, serde.Topic[string, string]{Name: topic, Key: keys, Value: serde.String()})
}

func TestStepFailsOnlyWhenItWouldMissAKeyOfAnotherEncoding(t *testing.T) {
	for name, steps := range map[string]func(textStream){
		"a count":  func(in textStream) { streams.Count(in, "n") },
		"windows":  func(in textStream) { streams.CountWindows(in, "n", streams.Tumbling(time.Hour).Grace(0)) },
		"sessions": func(in textStream) { streams.CountWindows(in, "n", streams.Sessions(time.Hour).Grace(0)) },
		"a join":   func(in textStream) { streams.JoinStreams(in, in, "n", streams.Within(time.Hour, 0), joinTexts) },
		"a processor": func(in textStream) {
			streams.Process(in, "n", textProcessor{State: serde.String(), OnRecord: func(_ context.Context, p echoing, r textRecord) error {
				return p.Put(r.Value, "v")
			}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, nil, func(w world) {
				with := func(keys serde.Serde[string]) *streams.Topology {
					topology := streams.NewTopology("app")
					steps(keyedBy(keys, topology, "lines"))
					return topology
				}
				w.create("lines", 1)
				w.publish("lines", "a=a", "x=x")
				w.run(with(serde.String()))
				w.publish("lines", "a=a", "xy=xy")
				w.wantEvents(w.run(with(shouting)), streams.EventProcessed, "lines", 2)
				w.publish("lines", map[bool]string{false: "x=x", true: "a=x"}[name == "a processor"])
				w.wantFailure(with(shouting), `the key "X" of step n is encoded otherwise`, streams.SkipFailed())
				w.wantEvents(w.run(with(serde.String())), streams.EventProcessed, "lines", 1)
			})
		})
	}
}

func TestRowOfAnotherEncodingFailsLookupsUntilItChanges(t *testing.T) {
	inWorld(t, []string{"out"}, func(w world) {
		var users streams.Table[string, string]
		with := func(keys serde.Serde[string]) *streams.Topology {
			topology := streams.NewTopology("app")
			users = streams.TableFrom(topology, "users", serde.Topic[string, string]{Name: "users", Key: keys, Value: serde.String()})
			joinOf(keyedBy(keys, topology, "orders"), users)
			return topology
		}
		w.create("users", 1)
		w.create("orders", 1)
		w.publish("users", "a=old", "x1=old", "x2=old", "x3=old")
		w.run(with(serde.String()))
		w.publish("users", "x1=new")
		_, err := w.Publisher().Publish(w.Context(), client.Message{Topic: "users", Key: []byte("x2")})
		w.must(err)
		w.publish("orders", "x1=1", "x2=2")
		app, stop := w.start(with(shouting))
		w.wantValues("out", "1 new", "2 alone")
		_, _, err = streams.Get(w.Context(), app, users, "x3")
		wantErrorWith(w.T, err, "encoded otherwise")
		w.publish("orders", "x3=3")
		wantErrorWith(w.T, stop(), "use the former Serde")
	})
}

func TestKeyOfAnotherEncodingDoesNotMoveToATaskWithoutItsState(t *testing.T) {
	inWorld(t, []string{"lines"}, func(w world) {
		with := func(keys serde.Serde[string]) *streams.Topology {
			topology := streams.NewTopology("app")
			streams.Count(keyedBy(keys, topology, "lines").Repartition("moved"), "n")
			return topology
		}
		w.publishRound("lines", map[string]int64{})
		w.publish("lines", "x1=v", "x2=v", "x3=v")
		w.run(with(serde.String()))
		w.wantFailure(with(shouting), "of step n is encoded otherwise")
		w.run(with(serde.String()))
	})
}

func lookingUp(id string) (*streams.Topology, streams.GlobalTable[string, string]) {
	topology, items := streams.NewTopology("app"), textTopic("items")
	items.Key = withSchemaID(id)
	table := streams.Global(topology, "items", items)
	streams.Lookup(textsOf(topology, "lines"), table, func(k, _ string) string { return k }, joinTexts)
	return topology, table
}

func TestLookupFailsOnlyForARowThatItWouldMiss(t *testing.T) {
	for _, deleted := range []string{"1k", "2k"} {
		t.Run("deletion of "+deleted, func(t *testing.T) {
			inWorld(t, []string{"lines", "items"}, func(w world) {
				topology, table := lookingUp("2")
				w.publish("items", "1unused=v", "2a=v")
				app, stop := w.start(topology)
				w.publish("lines", "a=v", "unknown=v")
				w.wantEvents(app, streams.EventProcessed, "lines", 2)
				w.publish("items", "1k=v")
				_, _, err := streams.Get(w.Context(), app, table, "k")
				w.publish("lines", "k=v")
				for _, err := range []error{err, stop()} {
					wantErrorWith(w.T, err, `has the key "2k" encoded otherwise, as "1k"`)
				}
				_, err = w.Publisher().Publish(w.Context(), client.Message{Topic: "items", Key: []byte(deleted)})
				w.must(err)
				w.wantEvents(w.run(topology), streams.EventUnmatched, "items", 1)
			})
		})
	}
}

func TestLookupFailsForARowThatWasStoredWithAnotherSerde(t *testing.T) {
	inWorld(t, []string{"lines", "items"}, func(w world) {
		storage := streams.WithStorage(streams.InMemory())
		former, _ := lookingUp("1")
		topology, _ := lookingUp("2")
		for n := range 1200 {
			w.publishAt("items", fmt.Sprint("1", n), "v", 1)
		}
		w.publish("items", "1k=v", "2a=v")
		w.run(former, storage)
		w.publish("lines", "k=v")
		w.wantFailure(topology, `as "1k"`, storage)
		w.wantEvents(w.run(former, storage), streams.EventProcessed, "lines", 1)
	})
}

func TestDriverFailsForARowOfAnotherEncoding(t *testing.T) {
	topology, _ := lookingUp("2")
	d, err := streams.NewDriver(topology)
	send := func(topic, key string) error { return streams.Send(d, textTopic(topic), key, "v", time.Unix(1, 0)) }
	wantErrorWith(t, errors.Join(err, send("items", "1k"), send("items", "2a"), send("lines", "k")), `as "1k"`)
}
