//go:build e2e

package differential

import (
	"context"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// topology names one that this file and testdata/Topologies.java both build.
type topology struct {
	kind, variant string
	// first and second are the size and advance of windows, the gap of sessions, or how far a join looks before and after.
	first, second, grace int64
	final                bool
	// inputs has a letter for each topic.
	inputs string
}

func (t topology) String() string {
	return fmt.Sprint(t.kind, " ", t.variant, " ", t.first, t.second, t.grace, t.final)
}

func topologies() (all []topology) {
	each := func(t topology, variants ...string) {
		for _, t.variant = range variants {
			all = append(all, t)
		}
	}
	each(topology{kind: "records", inputs: "l"}, "filter", "map", "flatmap", "branch", "mapkey", "rekey", "totable")
	each(topology{kind: "records", inputs: "lr"}, "merge")
	each(topology{kind: "keys", inputs: "l"}, "count", "reduce", "aggregate")
	for _, final := range []bool{false, true} {
		for _, grace := range []int64{0, 3} {
			each(topology{"windows", "", 5, 5, grace, final, "l"}, "count", "reduce")
			each(topology{"windows", "", 7, 3, grace, final, "l"}, "aggregate")
			each(topology{"sessions", "", 3, 0, grace, final, "l"}, "count", "aggregate")
		}
		each(topology{"windows", "", 1, 1, 1, final, "l"}, "count")
		each(topology{"sessions", "", 1, 0, 6, final, "l"}, "reduce")
	}
	for _, w := range [][3]int64{{3, 3, 0}, {2, 2, 4}, {0, 4, 2}, {5, 1, 0}} {
		each(topology{"streams", "", w[0], w[1], w[2], false, "lr"}, "inner", "left", "outer")
	}
	each(topology{"streams", "", 0, 0, 3, false, "lr"}, "outer")
	each(topology{"streams", "", 1, 3, 2, false, "l"}, "self")
	each(topology{kind: "tables", inputs: "l"}, "none")
	each(topology{kind: "tables", inputs: "lr"}, "inner", "left", "outer")
	each(topology{kind: "tables", inputs: "lrs"}, "inner,outer", "left,inner", "outer,left")
	each(topology{kind: "lookups", inputs: "lr"}, "inner", "left", "rekeyed", "global", "leftglobal", "counted")
	each(topology{kind: "lookups", inputs: "lrs"}, "joined")
	each(topology{"chain", "", 3, 3, 2, true, "l"}, "rekey", "windows", "sessions")
	each(topology{"chain", "", 3, 3, 2, false, "lr"}, "streams", "table")
	return all
}

// text is a key or a value, which may be null.
type text = *string

type stream = streams.Stream[text, text]

var texts = serde.Nullable(serde.String())

func topic(name string) serde.Topic[text, text] {
	return serde.Topic[text, text]{Name: name, Key: texts, Value: texts}
}

// show formats what pointers lead to, as Java does.
func show(value any) string {
	v := reflect.ValueOf(value)
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if !v.IsValid() {
		return "null"
	}
	return fmt.Sprint(v)
}

func parse(word string) text { return nullIf(word == "null", word) }

func nullIf(isNull bool, s string) text {
	if isNull {
		return nil
	}
	return &s
}

// number returns the number in a generated value, and 0 for null.
func number(value any) int {
	n, _ := strconv.Atoi(show(value)[1:])
	return n
}

func otherKey(_, value text) text {
	return nullIf(number(value)%7 == 3, fmt.Sprint("k", number(value)%3))
}

func add(result, value text) text {
	if result == nil {
		result = new("")
	}
	return nullIf(number(value)%11 == 5, *result+"."+show(value))
}

func both(left, right text) text { return new(show(left) + "+" + show(right)) }

func pair[L, R any](_ context.Context, _ text, left L, right R) (text, error) {
	return new(show(left) + "+" + show(right)), nil
}

func pairOrNull[L, R any](_ context.Context, _ text, left L, right R) (text, error) {
	return nullIf(number(left)%5 == 2, show(left)+"+"+show(right)), nil
}

func mapValues[K, V any](s streams.Stream[K, V], f func(K, V) text) streams.Stream[K, text] {
	return streams.Map(s, func(_ context.Context, key K, value V) (text, error) { return f(key, value), nil }).WithValues(texts)
}

func changes[K, V any](table streams.Table[K, V]) streams.Stream[K, text] {
	return mapValues(streams.Changes(table), func(_ K, value *V) text { return parse(show(value)) })
}

type windowResults = streams.Stream[streams.Windowed[text], text]

func named(results windowResults) stream {
	return streams.MapKey(results, func(w streams.Windowed[text], _ text) text {
		return new(fmt.Sprintf("%s@%d-%d", *w.Key, w.Start.UnixMilli(), w.End.UnixMilli()))
	})
}

func millis(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

type builder struct {
	topology
	built *streams.Topology
}

func (b builder) stream(name string) stream { return streams.From(b.built, topic(name)) }

func (b builder) table(name string) streams.Table[text, text] {
	return streams.TableFrom(b.built, name, topic(name))
}

func (t topology) build() *streams.Topology {
	b, out := builder{t, streams.NewTopology("differential")}, topic("out")
	switch t.kind {
	case "records":
		b.records(b.stream("l")).To(out)
	case "keys":
		b.keys(b.stream("l")).To(out)
	case "windows", "sessions":
		named(b.windows(t.kind)).To(out)
	case "streams":
		b.joinStreams(t.variant).To(out)
	case "tables":
		b.joinTables().To(out)
	case "lookups":
		b.lookups(b.stream("l")).To(out)
	case "chain":
		b.chain().To(out)
	}
	return b.built
}

func (b builder) records(in stream) stream {
	switch b.variant {
	case "filter":
		return in.Filter(func(_, value text) bool { return number(value)%3 != 1 })
	case "map":
		return mapValues(in, func(key, value text) text { return nullIf(number(value)%3 == 1, *both(key, value)) })
	case "flatmap":
		return streams.FlatMap(in, func(_ context.Context, _, value text) ([]text, error) {
			return []text{value, nil, new("x")}[:(number(value)+1)%4], nil
		})
	case "branch":
		branches := in.Branch(func(_, value text) bool { return number(value)%2 == 1 },
			func(_, value text) bool { return number(value)%3 == 1 })
		for n, branch := range branches {
			branches[n] = mapValues(branch, func(_, value text) text { return both(new(strconv.Itoa(n)), value) })
		}
		return branches[0].Merge(branches[1:]...)
	case "merge":
		return in.Merge(b.stream("r"))
	case "mapkey":
		return streams.MapKey(in, otherKey)
	case "rekey":
		return streams.Rekey(in, "rekey", texts, otherKey)
	}
	return changes(streams.ToTable(in, "table"))
}

func aggregator(add func(result, value text) text) streams.Aggregator[text, text, text] {
	return streams.Aggregator[text, text, text]{Serde: texts, Merge: pair[text, text],
		Add: func(_ context.Context, _, result, value text) (text, error) { return add(result, value), nil }}
}

func (b builder) keys(in stream) stream {
	switch b.variant {
	case "count":
		return changes(streams.Count(in, "keys"))
	case "reduce":
		return changes(streams.Reduce(in, "keys", add))
	}
	return changes(streams.Aggregate(in, "keys", aggregator(add)))
}

func (b builder) windows(kind string) windowResults {
	in, w, reduce, aggregate := b.stream("l"), streams.Hopping(millis(b.first), millis(b.second)), add, add
	if kind == "sessions" {
		w, reduce = streams.Sessions(millis(b.first)), both
		if b.final { // reopensSession does not know of sessions that a null result has deleted
			aggregate = both
		}
	}
	if w = w.Grace(millis(b.grace)); b.final {
		w = w.Final()
	}
	switch b.variant {
	case "count":
		return changes(streams.CountWindows(in, kind, w).Table)
	case "reduce":
		return changes(streams.ReduceWindows(in, kind, w, reduce).Table)
	}
	return changes(streams.AggregateWindows(in, kind, w, aggregator(aggregate)).Table)
}

func (b builder) joinStreams(how string) stream {
	left, w := b.stream("l"), streams.JoinWindow{Before: millis(b.first), After: millis(b.second), Grace: millis(b.grace)}
	switch how {
	case "inner":
		return streams.JoinStreams(left, b.stream("r"), "join", w, pair)
	case "left":
		return streams.LeftJoinStreams(left, b.stream("r"), "join", w, pair)
	case "outer":
		return streams.OuterJoinStreams(left, b.stream("r"), "join", w, pair)
	}
	return streams.JoinStreams(left, left, "join", w, pair)
}

func (b builder) joinTables() streams.Table[text, text] {
	joined := b.table("l")
	inner, left, outer := pairOrNull[text, text], pairOrNull[text, *text], pairOrNull[*text, *text]
	for n, how := range strings.Split(b.variant, ",") {
		switch other := "rs"[n : n+1]; how {
		case "inner":
			joined = streams.JoinTables(joined, b.table(other), inner)
		case "left":
			joined = streams.LeftJoinTables(joined, b.table(other), left)
		case "outer":
			joined = streams.OuterJoinTables(joined, b.table(other), outer)
		}
		inner, left, outer = pair, pair, pair
	}
	return joined
}

func (b builder) lookups(in stream) stream {
	switch b.variant {
	case "inner":
		return streams.Join(in, b.table("r"), pairOrNull)
	case "left":
		return streams.LeftJoin(in, b.table("r"), pairOrNull)
	case "rekeyed":
		return streams.LeftJoin(streams.Rekey(in, "rekey", texts, otherKey), b.table("r"), pairOrNull)
	case "global":
		return streams.Lookup(in, streams.Global(b.built, "r", topic("r")), otherKey, pairOrNull)
	case "leftglobal":
		return streams.LeftLookup(in, streams.Global(b.built, "r", topic("r")), otherKey, pairOrNull)
	case "joined":
		return streams.LeftJoin(in, streams.OuterJoinTables(b.table("r"), b.table("s"), pairOrNull), pairOrNull)
	}
	return streams.Join(in, streams.Count(b.stream("r"), "count"), pair)
}

// chain feeds the results of a step to windows.
func (b builder) chain() stream {
	var in stream
	switch b.variant {
	case "rekey":
		in = streams.Rekey(b.stream("l"), "rekey", texts, otherKey)
	case "windows", "sessions":
		in = streams.Rekey(b.windows(b.variant), "rekey", texts, func(w streams.Windowed[text], _ text) text {
			return new(fmt.Sprint("k", w.Start.UnixMilli()%2))
		})
	case "streams":
		in = b.joinStreams("inner")
	case "table":
		in = streams.LeftJoin(b.stream("l"), b.table("r"), pair)
	}
	return named(changes(streams.ReduceWindows(in.WithValues(texts), "ten", streams.Tumbling(millis(10)).Grace(millis(2)), both).Table))
}
