package sim

import (
	"strconv"
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

func TestNextOwnerMaySkipWhatAPausedInstanceHasWritten(t *testing.T) {
	x := &trial{}
	s := newCommandStage(t.Context(), Command{Topic: "t"}, x)
	for n := range 3 {
		x.records.add(strconv.Itoa(n), client.Message{Topic: "t", Key: []byte("k")}, required)
		x.records.setPosition(strconv.Itoa(n), client.Ack{Offset: int64(n)})
	}
	paused := &commandInstance{stage: s, trial: x, positions: map[client.TopicPartition]readPosition{{Topic: "t"}: {received: 2}}}
	s.addDelayed(paused, paused.unreported())
	first := x.records.byID["0"]
	if !s.mayBeReportedByOther(first, &commandInstance{}) || s.mayBeReportedByOther(first, paused) || s.isInDoubt(first) {
		t.Error("got another verdict on the paused instance's record, want that only others may commit it, and that its report is owed")
	}
	isOvertaken := func() bool {
		_, _, history := x.records.snapshot()
		return findOvertaken(s.inKnownOrder(history), "") != nil
	}
	x.countProcessed("next", "1", "2")
	x.countProcessed("paused", "0", "1")
	if isOvertaken() {
		t.Error("got a violation of the order by a late report, want none")
	}
	x.countProcessed("next", "2")
	if !isOvertaken() {
		t.Error("got no violation of the order by an application that does not skip records, want one")
	}
}
