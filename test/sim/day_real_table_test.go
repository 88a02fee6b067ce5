package sim_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// costTable has what each operation has cost each way, over several real days. It is for comparing two binaries, and fails no test.
type costTable map[costKey]*costRow

type costKey struct{ way, operation string }

type costRow struct {
	// silence is the longest time in which a busy partition delivered nothing new, or in which a publisher got no acknowledgement.
	silence time.Duration
	// repeats counts the records that came again, and lost the plain publishes that were not stored.
	repeats, lost int
}

// row returns that of the operation which has most of a span, or nil if the span lies in the morning or the evening.
func (t costTable) row(h *history, way string, in span) (row *costRow) {
	most := time.Duration(-1)
	for _, p := range h.periodsIn(in) {
		if own, share := t[costKey{way, p.name}], min(p.to, in.to)-max(p.from, in.from); own != nil && share > most {
			row, most = own, share
		}
	}
	return row
}

// add adds a history that has been judged.
func (t costTable) add(h *history) {
	for _, o := range h.plan.operations {
		for _, way := range []string{h.plan.way.name, h.plan.publisher.name} {
			if key := (costKey{way, o.name}); t[key] == nil {
				t[key] = &costRow{}
			}
		}
	}
	for _, l := range h.logs {
		t.addRepeats(h, l)
		if l.number < busyPartitions {
			t.addSilences(h, l)
		}
	}
	if h.stall != nil {
		if row := t.row(h, h.plan.way.name, h.stall.span); row != nil {
			row.silence = max(row.silence, hangLimit)
		}
	}
	for _, c := range h.clients {
		t.addPublishes(h, c)
	}
}

func (t costTable) addRepeats(h *history, l *partitionLog) {
	for _, r := range l.records {
		for _, again := range r.receipts[min(1, len(r.receipts)):] {
			if row := t.row(h, h.plan.way.name, again.span); row != nil {
				row.repeats++
			}
		}
	}
}

// addSilences leaves out the time in which the client worked on other records.
func (t costTable) addSilences(h *history, l *partitionLog) {
	var before *receipt
	for _, r := range l.received() {
		got := r.receipts[0]
		if before != nil {
			wait := span{max(r.storedAt, before.from), got.from}
			if row := t.row(h, h.plan.way.name, wait); row != nil && wait.to-wait.from > row.silence {
				row.silence = max(row.silence, got.client.busy.within(wait).outside(wait))
			}
		}
		before = got
	}
}

func (t costTable) addPublishes(h *history, c *clientHistory) {
	if len(c.acknowledged) == 0 {
		return
	}
	copies, last := h.copies(), c.acknowledged[0].to
	for _, a := range c.acknowledged {
		if row := t.row(h, c.way, span{last, a.to}); row != nil {
			row.silence = max(row.silence, a.to-last)
			row.repeats += max(copies[a.id]-1, 0)
			if copies[a.id] == 0 {
				row.lost++
			}
		}
		last = a.to
	}
}

// String returns one line for each row. The same seeds give the same lines, in the same order.
func (t costTable) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%-33s %-22s %9s %7s %5s\n", "way", "operation", "silence/s", "repeats", "lost")
	for _, key := range slices.SortedFunc(maps.Keys(t), func(a, b costKey) int {
		return cmp.Or(cmp.Compare(a.way, b.way), cmp.Compare(a.operation, b.operation))
	}) {
		row := t[key]
		fmt.Fprintf(&text, "%-33s %-22s %9.1f %7d %5d\n", key.way, key.operation, row.silence.Seconds(), row.repeats, row.lost)
	}
	return text.String()
}
