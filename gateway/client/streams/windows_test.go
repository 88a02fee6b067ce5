package streams_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func driveWindows(t *testing.T, w streams.Windows, opts ...streams.Option) driven {
	t.Helper()
	return drive(t, func(t *streams.Topology) { streams.ReduceWindows(textsOf(t, "in"), "w", w, concat).To(windowsOut) }, opts...)
}

func TestWindowTakesRecordsUntilItsEndPlusGrace(t *testing.T) {
	d := driveWindows(t, streams.Tumbling(10*milli).Grace(3*milli).LateTo("late"))
	d.send("in a=p@9", "a[0,10]=p@9")
	d.send("in a=q@10", "a[10,20]=q@10")
	d.send("in b=r@12", "b[10,20]=r@12")
	d.send("in -=s@99") // does not move stream time
	d.send("in a=t@0", "a[0,10]=pt@9")
	d.wantEntries(3)
	d.send("in b=u@13", "b[10,20]=ru@13")
	d.wantEntries(2)
	d.send("in a=v@9")
	d.wantNew("late", "a=v@9")
	d.wantCount(streams.EventLate, "w", 1)
	d.wantCount(streams.EventNull, "w", 1)
}

func TestRecordThatIsLateForOneHoppingWindowCountsInTheOthers(t *testing.T) {
	d := driveWindows(t, streams.Hopping(7*milli, 3*milli).Grace(0).LateTo("late"))
	d.send("in a=p@2", "a[0,7]=p@2")
	d.send("in a=q@6", "a[0,7]=pq@6", "a[3,10]=q@6", "a[6,13]=q@6")
	d.send("in a=r@7", "a[3,10]=qr@7", "a[6,13]=qr@7")
	d.wantNew("late")
	d.send("in a=s@6", "a[3,10]=qrs@7", "a[6,13]=qrs@7")
	d.wantNew("late", "a=s@6")
}

func TestFinalResultsComeOnceInTheOrderOfWindowsAndKeys(t *testing.T) {
	d := driveWindows(t, streams.Tumbling(10*milli).Grace(15*milli).Final())
	d.send("in a=p@11")
	d.send("in b=q@4")
	d.send("in a=r@5")
	d.send("in a=s@2")
	d.send("in c=t@24")
	d.send("in c=u@25", "a[0,10]=rs@5", "b[0,10]=q@4")
	d.send("in a=v@3")
	d.send("in c=w@99", "a[10,20]=p@11", "c[20,30]=tu@25")
	d.wantEntries(1)
}

func TestSessionsMergeAcrossTheGapAndDeleteTheOldOnes(t *testing.T) {
	d := driveWindows(t, streams.Sessions(5*milli).Grace(20*milli))
	d.send("in a=p@10", "a[10,10]=p@10")
	d.send("in a=q@10", "a[10,10]=pq@10")
	d.send("in a=r@20", "a[20,20]=r@20")
	d.send("in a=s@26", "a[26,26]=s@26")
	d.send("in a=t@15", "a[10,10]=-@10", "a[20,20]=-@20", "a[10,20]=pqrt@20")
	d.send("in a=u@12", "a[10,20]=-@20", "a[10,20]=pqrtu@20")
	d.send("in a=v@4", "a[4,4]=v@4")
	d.wantEntries(6)
}

func TestSessionClosesAfterGapAndGraceAndIsNeverReopened(t *testing.T) {
	d := driveWindows(t, streams.Sessions(5*milli).Grace(2*milli).Final().LateTo("late"))
	d.send("in a=p@10")
	d.send("in b=q@17")
	d.send("in a=r@6") // too old for a session of its own, but not for this one
	d.send("in c=s@9")
	d.wantNew("late", "c=s@9")
	d.send("in c=t@10")
	d.send("in b=u@18", "a[6,10]=pr@10", "c[10,10]=t@10")
	d.send("in a=v@11")
	d.send("in z=w@99", "a[11,11]=v@11", "b[17,18]=qu@18")
	d.wantEntries(2)
}

func TestSilenceClosesWindowsOnlyIfAskedTo(t *testing.T) {
	w := streams.Tumbling(100 * milli).Grace(0).Final()
	d := driveWindows(t, w)
	d.send("in a=p@10")
	d.advance(time.Hour)

	d = driveWindows(t, w, streams.CloseAfterSilence(50*milli))
	d.advance(time.Hour) // there is no stream time yet
	d.send("in a=p@90")
	d.advance(49 * milli)
	d.send("in a=q@10")
	d.advance(49 * milli)
	d.advance(milli, "a[0,100]=pq@90")
	d.send("in a=r@99")
	d.wantCount(streams.EventLate, "w", 1)
	d.send("in a=s@100")
	d.advance(59 * milli)
	d.advance(milli, "a[100,200]=s@100")
	d.wantEntries(0)
}

func TestMoreWindowsThanTheBudgetCloseBeforeTheNextRecord(t *testing.T) {
	d := driveWindows(t, streams.Tumbling(10*milli).Grace(0).Final())
	var want []string
	for n := range streams.SweepBudget + 2 {
		d.send(fmt.Sprintf("in %04d=x@1", n))
		want = append(want, fmt.Sprintf("%04d[0,10]=x@1", n))
	}
	d.send("in a=x@10", want...)
	d.wantEntries(1)
}

func TestWindowKeysAreTheKeyTheEndAndTheStart(t *testing.T) {
	keys, w := streams.WindowKeys(serde.String()), streams.Windowed[string]{Key: "a", Start: time.UnixMilli(1), End: time.UnixMilli(2)}
	data, err := keys.Encode(t.Context(), serde.Field{}, w)
	if want := []byte("a\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x01"); err != nil || !bytes.Equal(data, want) {
		t.Fatalf("got %q and %v, want %q", data, err, want)
	}
	if got, err := keys.Decode(t.Context(), serde.Field{}, data); err != nil || got != w {
		t.Errorf("got %v and %v, want %v", got, err, w)
	}
	_, err = keys.Decode(t.Context(), serde.Field{}, data[2:])
	wantErrorWith(t, err, "got 15 bytes")
}
