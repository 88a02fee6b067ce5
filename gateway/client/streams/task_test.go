package streams_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func panicIfBad(v string) string {
	if v == "bad" {
		panic(errBadValue)
	}
	return v
}

// pickySerde fails for the value "bad".
func pickySerde(err error) serde.Serde[string] {
	errs := map[string]error{"bad": err}
	return serde.Funcs(func(_ context.Context, _ serde.Field, v string) ([]byte, error) { return []byte(v), errs[v] },
		func(_ context.Context, _ serde.Field, data []byte) (string, error) {
			return string(data), errs[string(data)]
		})
}

func pickyTopic(name string, err error) serde.Topic[string, string] {
	return serde.Topic[string, string]{Name: name, Key: serde.String(), Value: pickySerde(err)}
}

// failingSteps returns steps that fail for the value "bad", by their names, and write to "out" for others.
func failingSteps() map[string]func(*streams.Topology, textStream) {
	keep := func(_, v string) bool { return panicIfBad(v) != "" }
	key := func(k, v string) string { panicIfBad(v); return k }
	sum := streams.Aggregator[string, string, string]{Serde: serde.String(), Add: joinTexts[string, string],
		Merge: joinTexts[string, string]}
	windows := func(name string, w streams.Windows) func(*streams.Topology, textStream) {
		return func(_ *streams.Topology, in textStream) { streams.AggregateWindows(in, name, w, sum).To(windowsOut) }
	}
	invalid := fmt.Errorf("%w: %w", serde.ErrInvalid, errBadValue)
	return map[string]func(*streams.Topology, textStream){
		"filter":  func(_ *streams.Topology, in textStream) { in.Filter(keep).To(outTopic) },
		"branch":  func(_ *streams.Topology, in textStream) { b := in.Branch(keep); b[0].Merge(b[1]).To(outTopic) },
		"map key": func(_ *streams.Topology, in textStream) { streams.MapKey(in, key).To(outTopic) },
		"map": func(_ *streams.Topology, in textStream) {
			streams.Map(in, func(ctx context.Context, k, v string) (string, error) { return joinTexts(ctx, k, v, v) }).To(outTopic)
		},
		"flat map": func(_ *streams.Topology, in textStream) {
			streams.FlatMap(in, func(_ context.Context, _, v string) ([]string, error) {
				return []string{v}, map[string]error{"bad": errBadValue}[v]
			}).To(outTopic)
		},
		"for each": func(_ *streams.Topology, in textStream) {
			in.ForEach(func(_ context.Context, r textRecord) error { panicIfBad(r.Value); return nil })
			in.Filter(func(_, v string) bool { return v != "bad" }).To(outTopic)
		},
		"out": func(_ *streams.Topology, in textStream) { in.To(pickyTopic("out", invalid)) },
		"table": func(_ *streams.Topology, in textStream) {
			streams.ToTable(in.WithValues(pickySerde(invalid)), "table").To(outTopic)
		},
		"sum":      func(_ *streams.Topology, in textStream) { streams.Aggregate(in, "sum", sum).To(outTopic) },
		"windows":  windows("windows", streams.Tumbling(10*milli).Grace(0)),
		"sessions": windows("sessions", streams.Sessions(10*milli).Grace(0)),
		"left join": func(t *streams.Topology, in textStream) {
			streams.LeftJoin(in, tableOf(t, "r"), joinTexts).To(outTopic)
		},
		"left join of tables": func(t *streams.Topology, in textStream) {
			streams.LeftJoinTables(streams.ToTable(in, "l"), tableOf(t, "r"), joinTexts).To(outTopic)
		},
		"streams": func(_ *streams.Topology, in textStream) {
			streams.JoinStreams(in, in, "streams", streams.Within(0, 0), joinTexts).To(outTopic)
		},
		"global": func(t *streams.Topology, in textStream) {
			streams.LeftLookup(in, streams.Global(t, "global", textTopic("r")), key, joinTexts).To(outTopic)
		},
		"processor": func(_ *streams.Topology, in textStream) { streams.Process(in, "processor", obedient).To(outTopic) },
	}
}

func (d driven) wantDeadLetter(key, value string, want map[string]string) {
	d.Helper()
	d.wantNew("dead", fmt.Sprintf("%s=%s@0", key, value))
	got := map[string]string{}
	for _, h := range d.Messages("dead")[d.seen["dead"]-1].Headers {
		got[strings.TrimPrefix(h.Key, "__streams.errors.")] = string(h.Value)
	}
	message := got["message"]
	if delete(got, "message"); !maps.Equal(got, want) || !strings.Contains(message, errBadValue.Error()) {
		d.Fatalf("got the headers %q and the message %q, want %q and %q", got, message, want, errBadValue)
	}
}

func TestEachKindOfStepStopsOrSkipsOrWritesADeadLetter(t *testing.T) {
	for step, add := range failingSteps() {
		t.Run(step, func(t *testing.T) {
			build := func(t *streams.Topology) { add(t, textsOf(t, "in")) }
			first, bad, last := parseMessage("in a=emit@1"), parseMessage("in a=bad@2"), parseMessage("in a=emit@3")
			bad.Headers = []client.Header{{Key: "own", Value: []byte("header")}}
			unharmed, stopped := drive(t, build), drive(t, build)
			skipping, lettered := drive(t, build, streams.SkipFailed()), drive(t, build, streams.DeadLetters("dead"))
			if err := errors.Join(unharmed.Publish(first, last), skipping.Publish(first, bad, last),
				lettered.Publish(first, bad, last)); err != nil {
				t.Fatal(err)
			}
			wantErrorWith(t, stopped.Publish(first, bad, last), "processing offset 1 of in[0] in step "+step+": ")
			if got := stopped.Messages("out"); len(got) != 1 {
				t.Errorf("got %v from the application that has stopped, want only the first result", got)
			}
			for _, d := range []driven{skipping, lettered} {
				if got, want := d.Messages("out"), unharmed.Messages("out"); len(want) < 2 || fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("got %v, want %v as without the bad record, at least two", got, want)
				}
				d.wantCount(streams.EventFailed, step, 1)
			}
			lettered.wantDeadLetter("a", "bad",
				map[string]string{"own": "header", "topic": "in", "partition": "0", "offset": "1", "timestamp": "2", "step": step})
		})
	}
}

func TestOnlyInvalidDataOfASerdeIsSkipped(t *testing.T) {
	reading := func(err error) driven {
		return drive(t, func(t *streams.Topology) {
			streams.ReduceWindows(streams.From(t, pickyTopic("in", err)), "w", streams.Tumbling(10*milli).Grace(0), concat).To(windowsOut)
		}, streams.DeadLetters("dead"))
	}
	d := reading(errors.Join(serde.ErrInvalid, errBadValue))
	d.send("in a=bad@99") // does not move stream time
	d.wantDeadLetter("a", "bad", map[string]string{"topic": "in", "partition": "0", "offset": "0", "timestamp": "99", "step": "in"})
	d.send("in a=x@1", "a[0,10]=x@1")
	wantErrorWith(t, reading(errors.New("no registry")).Publish(parseMessage("in a=bad@1")), "decoding the value: no registry")
}

func TestStateThatCannotBeDecodedIsNeverSkipped(t *testing.T) {
	forgetful := serde.Funcs(serde.String().Encode,
		func(context.Context, serde.Field, []byte) (string, error) { return "", serde.ErrInvalid })
	d := drive(t, func(t *streams.Topology) {
		streams.Reduce(textsOf(t, "in").WithValues(forgetful), "all", concat).To(outTopic)
	}, streams.SkipFailed())
	d.send("in a=p@1", "a=p@1")
	wantErrorWith(t, d.Publish(parseMessage("in a=q@2")), "decoding the state of step all")
	d.wantNew("out")
}

func TestDeadLetterOfATimerOrAWaitingRecordBlamesNoInput(t *testing.T) {
	d := driveProcessor(t, obedient, streams.DeadLetters("dead"))
	d.send("in a=set:a:5,set:b:6,then,bad@1")
	d.send("in c=x@9", "a=timer@5", "b=timer@6")
	d.wantDeadLetter("-", "-", map[string]string{"step": "p"})

	d = drive(t, func(t *streams.Topology) { outerJoinOf(t).To(outTopic) }, streams.DeadLetters("dead"))
	d.send("l a=bad@10")
	d.send("l b=p@18")
	d.send("r b=q@19", "b=p+q@19")
	d.wantDeadLetter("-", "-", map[string]string{"step": "j"})
}
