package sim_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// story tells what the operator did and the clients reported. With a finding, it ends soon after that, and includes what the clients got
// of its partition around that time.
func (h *history) story(f *finding) string {
	var text strings.Builder
	events, end := slices.Clone(h.events), never
	if f != nil {
		fmt.Fprintf(&text, "This breaks rule %d: %s.\n%v\n", f.rule, dayRules[f.rule], f)
		end = f.to + restTime
		events = append(events, h.deliveries(f.partition, f.widened(restTime))...)
		events = append(events, dayEvent{f.from, ">>> the finding begins"}, dayEvent{min(f.to, h.ended), "<<< the finding ends"})
	}
	fmt.Fprintf(&text, "%v\n", h.plan)
	slices.SortStableFunc(events, func(a, b dayEvent) int { return cmp.Compare(a.at, b.at) })
	for _, e := range events {
		if e.at <= end {
			fmt.Fprintf(&text, "%9.3fs  %s\n", e.at.Seconds(), e.text)
		}
	}
	return text.String()
}

// deliveries returns a line for each run of consecutive offsets that a client handled without a long pause.
func (h *history) deliveries(partition int32, in span) (lines []dayEvent) {
	for _, c := range h.clients {
		var runs [][2]*receipt
		for _, r := range c.receipts {
			if r.partition != partition || !r.overlaps(in) {
				continue
			}
			if n := len(runs) - 1; n >= 0 && r.offset == runs[n][1].offset+1 && r.from-runs[n][1].to < 2*time.Second {
				runs[n][1] = r
			} else {
				runs = append(runs, [2]*receipt{r, r})
			}
		}
		for _, run := range runs {
			lines = append(lines, dayEvent{run[0].from, fmt.Sprintf("%s handles offsets %d to %d of partition %d, until %.3fs", c.name,
				run[0].offset, run[1].offset, partition, run[1].to.Seconds())})
		}
	}
	return lines
}
