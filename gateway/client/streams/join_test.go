package streams_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

var lopsidedWindow = streams.JoinWindow{Before: 2 * milli, After: 5 * milli, Grace: 3 * milli, LateTopic: "late"}

func outerJoinOf(t *streams.Topology) textStream {
	return streams.OuterJoinStreams(streams.From(t, bytesTopic("l")), streams.From(t, bytesTopic("r")), "j", lopsidedWindow, joinTexts)
}

func driveOuterJoin(t *testing.T) driven {
	return drive(t, func(t *streams.Topology) { outerJoinOf(t).To(outTopic) })
}

func driveInnerJoin(t *testing.T) driven {
	return drive(t, func(t *streams.Topology) {
		streams.JoinStreams(textsOf(t, "l"), textsOf(t, "r"), "j", lopsidedWindow, joinTexts).To(outTopic)
	})
}

func TestJoinWindowIncludesBothBounds(t *testing.T) {
	d := driveInnerJoin(t)
	d.send("r a=p@7")
	d.send("r a=q@8")
	d.send("r a=r@15")
	d.send("r a=s@16")
	d.send("r aa=t@10")
	d.send("l a=x@10", "a=x+q@10", "a=x+r@15")
	d.send("r a=u@7")
	d.send("r a=v@8", "a=x+v@10")
	d.send("r a=w@15", "a=x+w@15")
	d.send("r a=y@16")
}

func TestJoinKeepsRecordsForEveryPartnerThatIsNotLate(t *testing.T) {
	d := driveInnerJoin(t)
	d.send("r a=p@10")
	d.send("r b=q@20")
	d.send("l a=x@12", "a=x+p@12")
	d.wantNew("late")
	d.send("r b=r@21")
	d.send("l a=y@12")
	d.wantNew("late", "a=y@12")
	d.wantCount(streams.EventLate, "j", 1)
	d.send("r b=s@99")
	d.wantEntries(2)
}

func TestOuterJoinWaitsForTheWindowOfEachSideAndTheGracePeriod(t *testing.T) {
	d := driveOuterJoin(t)
	d.send("l a=p@10")
	d.send("r b=q@10")
	d.send("l c=r@10")
	d.send("r c=s@10", "c=r+s@10")
	d.send("l z=-@15") // dropped, but it moves stream time
	d.send("l z=-@16", "b=-+q@10")
	d.send("l d=t@10") // stream time has passed its window, but not the grace period
	d.send("r d=u@15", "d=t+u@15")
	d.send("l z=-@18")
	d.send("r -=v@19", "-=-+v@19", "a=p+-@10")
	d.send("l e=w@10", "e=w+-@10")
	d.send("l z=-@99")
	d.wantEntries(0)
}

func TestLeftJoinHasNoResultForTheRightSideAlone(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		streams.LeftJoinStreams(textsOf(t, "l"), textsOf(t, "r"), "j", streams.Within(milli, 0), joinTexts).To(outTopic)
	})
	d.send("r a=p@1")
	d.send("r -=q@1")
	d.send("l b=r@1")
	d.send("r c=s@9", "b=r+-@1")
	d.wantCount(streams.EventNull, "j", 1)
}

func TestRecordsWithoutAPartnerComeBeforeTheNextPairHoweverMany(t *testing.T) {
	d := driveOuterJoin(t)
	var want []string
	for n := range streams.SweepBudget + 2 {
		d.send(fmt.Sprintf("l %d=x@10", n))
		want = append(want, fmt.Sprintf("%d=x+-@10", n))
	}
	d.send("l a=p@18")
	d.send("r a=q@19", append(want, "a=p+q@19")...)
}

func TestSilenceClosesNoWindowBeforeAnOuterJoinHasEmittedItsRecords(t *testing.T) {
	for _, step := range []time.Duration{milli, time.Second} {
		d := drive(t, func(t *streams.Topology) {
			joined := outerJoinOf(t).WithValues(serde.String()).Filter(func(string, string) bool { return true })
			streams.ReduceWindows(textsOf(t, "other").Merge(joined), "w", streams.Tumbling(10*milli).Grace(0).Final(), concat).
				To(windowsOut)
		}, streams.CloseAfterSilence(milli))
		d.send("l a=p@9")
		for range 8 * milli / step {
			d.advance(step)
		}
		d.advance(step, "a[0,10]=p+-@9")
	}
}

func TestStreamSeesTheCurrentRowOfATable(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		in, table := streams.From(t, bytesTopic("in")), tableOf(t, "table")
		streams.Join(in, table, joinTexts).To(outTopic)
		streams.LeftJoin(in, table, joinTexts).To(textTopic("left"))
	})
	d.send("in a=p@1")
	d.send("table a=x@9")
	d.send("table a=y@5")
	d.send("in a=q@2", "a=q+y@2")
	d.send("in a=-@3")
	d.send("in -=r@4")
	d.send("table a=-@1")
	d.send("in a=s@5")
	d.wantNew("left", "a=p+-@1", "a=q+y@2", "-=r+-@4", "a=s+-@5")
	d.wantEntries(0)
}

func TestTableJoinsEmitChangesAtTheLaterTime(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		l, r := tableOf(t, "l"), tableOf(t, "r")
		streams.JoinTables(l, r, joinTexts).To(outTopic)
		streams.LeftJoinTables(l, r, joinTexts).To(textTopic("left"))
		streams.OuterJoinTables(l, r, joinTexts).To(textTopic("outer"))
	})
	d.send("l a=-@1")
	d.send("l a=p@5")
	d.send("r a=q@3", "a=p+q@5")
	d.send("l a=-@2", "a=-@3")
	d.send("r a=-@7")
	d.wantNew("left", "a=p+-@5", "a=p+q@5", "a=-@3")
	d.wantNew("outer", "a=p+-@5", "a=p+q@5", "a=-+q@3", "a=-@7")
}

func TestMissingRowOfAJoinLeavesNoTraceInTheNext(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		streams.OuterJoinTables(streams.JoinTables(tableOf(t, "l"), tableOf(t, "r"), joinTexts), tableOf(t, "s"), joinTexts).To(outTopic)
	})
	d.send("l a=p@9")
	d.send("s a=q@1", "a=-+q@1")
	d.send("l a=-@10")
}

func TestRecordThatDeletesBothSidesDeletesTheirJoin(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		table := tableOf(t, "in")
		streams.JoinTables(table, table, joinTexts).To(outTopic)
	})
	d.send("in a=p@1", "a=p+p@1", "a=p+p@1")
	d.send("in a=-@2", "a=-@2", "a=-@2")
}

func TestLookupFindsAnyKeyOfAGlobalTable(t *testing.T) {
	d := drive(t, func(t *streams.Topology) {
		global := streams.Global(t, "g", serde.Topic[[]byte, string]{Name: "global", Key: serde.Bytes(), Value: serde.String()})
		in, key := textsOf(t, "in"), func(_, v string) []byte { return map[string][]byte{"p": []byte("k")}[v] }
		streams.Lookup(in, global, key, joinTexts).To(outTopic)
		streams.LeftLookup(in, global, key, joinTexts).To(textTopic("left"))
	})
	d.send("global k=x@9")
	d.send("in -=p@1", "-=p+x@1")
	d.send("in a=q@2")
	d.wantCount(streams.EventNull, "g", 1)
	d.send("global k=-@9")
	d.send("in a=p@3")
	d.wantNew("left", "-=p+x@1", "a=q+-@2", "a=p+-@3")
}
