package streams_test

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"testing"

	"github.com/troupe/troupe/gateway/client/streams"
)

func wantRows(t *testing.T, rows iter.Seq2[textRecord, error], want ...string) {
	t.Helper()
	var got []string
	for row, err := range rows {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%s=%s@%d", row.Key, row.Value, row.Time.UnixMilli()))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the rows %q, want %q", got, want)
	}
}

func TestQueriesSeeTheRowsOfTablesAndGlobalTables(t *testing.T) {
	tables := map[string]streams.Queryable[string, string]{}
	d := drive(t, func(t *streams.Topology) {
		tables["table"], tables["global"] = tableOf(t, "table"), streams.Global(t, "g", textTopic("global"))
	})
	for topic, table := range tables {
		for _, row := range []string{"c=p@1", "a=q@2", "b=r@3", "bb=s@4", "cc=t@5", "a=u@1", "bb=-@6", "-=v@7"} {
			d.send(topic + " " + row)
		}
		for key, want := range map[string]string{"a": "u", "bb": "", "": ""} {
			if got, found, err := streams.Get(t.Context(), d.Driver, table, key); got != want || found != (want != "") || err != nil {
				t.Errorf("key %q of %s: got %q, %v and %v, want %q", key, topic, got, found, err, want)
			}
		}
		wantRows(t, streams.All(t.Context(), d.Driver, table), "a=u@1", "b=r@3", "c=p@1", "cc=t@5")
		wantRows(t, streams.Range(t.Context(), d.Driver, table, "b", "c"), "b=r@3", "c=p@1")
		wantRows(t, streams.Range(t.Context(), d.Driver, table, "c", "b"))
	}
}

func TestAllReadsSeveralPagesAndStopsWhenAsked(t *testing.T) {
	var table streams.Table[string, string]
	d := drive(t, func(t *streams.Topology) { table = tableOf(t, "in") })
	var want []string
	for n := range 513 {
		want = append(want, fmt.Sprintf("%03d=x@1", n))
		d.send("in " + want[n])
	}
	wantRows(t, streams.All(t.Context(), d.Driver, table), want...)
	for range streams.All(t.Context(), d.Driver, table) {
		break // another row would panic
	}
}

func TestOpenWindowsAreThoseOfTheKeyThatHaveNotClosed(t *testing.T) {
	for w, want := range map[streams.Windows]string{
		streams.Tumbling(10 * milli).Grace(0): "[10,20]=q@12 [20,30]=st@24 ",
		streams.Sessions(2 * milli).Grace(0):  "[12,12]=q@12 [22,24]=st@24 ",
	} {
		var table streams.WindowTable[string, string]
		d := drive(t, func(t *streams.Topology) {
			table = streams.ReduceWindows(textsOf(t, "in"), "w", w.Grace(20*milli).Final(), concat)
		})
		for _, r := range []string{"a=p@1", "a=q@12", "aa=r@13", "a=s@24", "a=t@22", "b=u@31"} {
			d.send("in " + r)
		}
		open, err := streams.OpenWindows(t.Context(), d.Driver, table, "a")
		var got string
		for _, r := range open {
			got += fmt.Sprintf("[%d,%d]=%s@%d ", r.Key.Start.UnixMilli(), r.Key.End.UnixMilli(), r.Value, r.Time.UnixMilli())
		}
		if got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}

func TestQueriesRejectTablesWithoutStateAndThoseOfOtherTopologies(t *testing.T) {
	var joined streams.Table[string, string]
	d := drive(t, func(t *streams.Topology) { joined = streams.JoinTables(tableOf(t, "l"), tableOf(t, "r"), joinTexts) })
	_, _, err := streams.Get(t.Context(), d.Driver, joined, "a")
	wantErrorWith(t, err, "ToTable for the result of a join")
	foreign := tableOf(streams.NewTopology("other"), "l")
	if _, _, err = streams.Get(t.Context(), d.Driver, foreign, "a"); !errors.Is(err, streams.ErrNotHere) {
		t.Errorf("got %v, want %v", err, streams.ErrNotHere)
	}
}
