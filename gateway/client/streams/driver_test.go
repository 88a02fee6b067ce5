package streams_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

const milli = time.Millisecond

type textStream = streams.Stream[string, string]

// driven is a Driver whose records are written as "key=value@milliseconds". A key or value "-" is null.
type driven struct {
	*testing.T
	*streams.Driver
	seen map[string]int
}

func drive(t *testing.T, build func(*streams.Topology), opts ...streams.Option) driven {
	t.Helper()
	topology := streams.NewTopology("app")
	build(topology)
	d, err := streams.NewDriver(topology, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return driven{t, d, map[string]int{}}
}

// parseMessage parses "topic key=value@milliseconds".
func parseMessage(text string) client.Message {
	words := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(" =@", c) })
	at, _ := strconv.ParseInt(words[3], 10, 64)
	m := client.Message{Topic: words[0], Time: time.UnixMilli(at)}
	if words[1] != "-" {
		m.Key = []byte(words[1])
	}
	if words[2] != "-" {
		m.Value = []byte(words[2])
	}
	return m
}

func orDash(data []byte) string {
	if data == nil {
		return "-"
	}
	return string(data)
}

// send publishes a message, and wants it to cause these in the topic "out".
func (d driven) send(message string, want ...string) {
	d.Helper()
	if err := d.Publish(parseMessage(message)); err != nil {
		d.Fatalf("publishing %s: %v", message, err)
	}
	d.wantNew("out", want...)
}

func (d driven) advance(by time.Duration, want ...string) {
	d.Helper()
	if err := d.Advance(by); err != nil {
		d.Fatal(err)
	}
	d.wantNew("out", want...)
}

func (d driven) wantNew(topic string, want ...string) {
	d.Helper()
	var got []string
	for _, m := range d.Messages(topic)[d.seen[topic]:] {
		got = append(got, fmt.Sprintf("%s=%s@%d", orDash(m.Key), orDash(m.Value), m.Time.UnixMilli()))
	}
	if d.seen[topic] += len(got); !slices.Equal(got, want) {
		d.Fatalf("new records of %s: got %q, want %q", topic, got, want)
	}
}

func (d driven) wantCount(event, step string, want int64) {
	d.Helper()
	if got := d.Counts()[streams.Event{Name: event, Step: step}]; got != want {
		d.Fatalf("count %s of step %s: got %d, want %d; all: %v", event, step, got, want, d.Counts())
	}
}

// wantEntries compares the number of entries in all stores, without their headers.
func (d driven) wantEntries(want int) {
	d.Helper()
	if got := d.StoredKeys(); len(got) != want {
		d.Fatalf("got the entries %q, want %d", got, want)
	}
}

func wantErrorWith(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

func textsOf(t *streams.Topology, topic string) textStream { return streams.From(t, textTopic(topic)) }

func tableOf(t *streams.Topology, topic string) streams.Table[string, string] {
	return streams.TableFrom(t, topic, textTopic(topic))
}

// bytesTopic has null values.
func bytesTopic(name string) serde.Topic[string, []byte] {
	return serde.Topic[string, []byte]{Name: name, Key: serde.String(), Value: serde.Bytes()}
}

var outTopic = textTopic("out")

// windowsOut has keys like "a[0,10]".
var windowsOut = serde.Topic[streams.Windowed[string], string]{Name: "out", Value: serde.String(),
	Key: serde.Funcs(func(_ context.Context, _ serde.Field, w streams.Windowed[string]) ([]byte, error) {
		return fmt.Appendf(nil, "%s[%d,%d]", w.Key, w.Start.UnixMilli(), w.End.UnixMilli()), nil
	}, nil)}

func concat(a, b string) string { return a + b }

func sideText(side any) string {
	switch side := side.(type) {
	case *string:
		if side == nil {
			return "-"
		}
		return *side
	case *[]byte:
		if side == nil {
			return "-"
		}
		return string(*side)
	}
	return fmt.Sprintf("%s", side)
}

var errBadValue = errors.New("bad value")

// joinTexts fails for the value "bad".
func joinTexts[L, R any](_ context.Context, _ string, l L, r R) (string, error) {
	if sideText(l) == "bad" || sideText(r) == "bad" {
		return "", errBadValue
	}
	return sideText(l) + "+" + sideText(r), nil
}

func TestBranchesCanBeReplacedInTheirSlice(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		branches := textsOf(t, "in").Branch(func(k, _ string) bool { return k == "a" }, func(k, _ string) bool { return k <= "b" })
		for n := range branches {
			branches[n] = streams.Map(branches[n], func(context.Context, string, string) (string, error) { return strconv.Itoa(n), nil })
			branches[n].To(outTopic)
		}
	})
	d.send("in a=x@1", "a=0@1")
	d.send("in b=x@2", "b=1@2")
	d.send("in c=x@3", "c=2@3")
}

func TestRepartitioningDropsNullKeysUnlessALeftJoinFollows(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		in := textsOf(t, "in")
		in.Repartition("plain").To(outTopic)
		kept := in.Repartition("joined").Filter(func(string, string) bool { return true })
		streams.LeftJoin(kept, tableOf(t, "table"), joinTexts).To(outTopic)
	})
	d.send("in -=x@1", "-=x+-@1")
	d.wantCount(streams.EventNull, "plain", 1)
}

func TestEventTimeComesFromAFunctionAndHeadersStay(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		in := streams.FromAt(t, textTopic("in"), func(_, v string) time.Time { return time.UnixMilli(int64(len(v)) - 2) })
		streams.Reduce(in.Repartition("moved"), "all", concat).To(outTopic)
	})
	m := parseMessage("in a=xyz@70")
	m.Headers = []client.Header{{Key: "trace", Value: []byte("7")}}
	err := d.Publish(m)
	got, outErr := streams.Output(d.Driver, outTopic)
	if want := []streams.Record[string, string]{{Key: "a", Value: "xyz", Time: time.UnixMilli(1), Headers: m.Headers}}; err != nil ||
		outErr != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %v, %v and %v, want %v", got, err, outErr, want)
	}
	wantErrorWith(t, d.Publish(parseMessage("in a=x@70")), "invalid event time")
}

func TestDriverRejectsATopicThatIsNotRead(t *testing.T) {
	d := drive(t, func(t *streams.Topology) { tableOf(t, "in").To(outTopic) })
	for _, topic := range []string{"out", "app-in-changelog"} {
		wantErrorWith(t, d.Publish(parseMessage(topic+" a=x@1")), "does not read that topic")
	}
	d.send("in a=x@1", "a=x@1")
}

func TestNullResultDeletesItsKeyWhichChangesShowsAndUpdatesHides(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		table := streams.Reduce(streams.From(t, bytesTopic("in")), "first", func(_, _ []byte) []byte { return nil })
		streams.Changes(table).To(serde.Topic[string, *[]byte]{Name: "out", Key: serde.String(), Value: serde.Nullable(serde.Bytes())})
		table.Updates().To(bytesTopic("updates"))
	})
	d.send("in a=p@5", "a=p@5")
	d.send("in a=-@6")
	d.send("in a=q@3", "a=-@5")
	d.wantEntries(0)
	d.send("in a=r@2", "a=r@2")
	d.wantNew("updates", "a=p@5", "a=r@2")
}
