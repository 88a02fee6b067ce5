package figures

import (
	"context"
	"syscall"
)

// Contender is one side of a comparison. Its title is that of its column.
type Contender interface {
	Work
	// Measure does one round, and calls add for each row.
	Measure(ctx context.Context, add func(row string, v float64)) error
}

// Compare has contenders take turns, and reports their table, also if a round fails. With two, it has the ratio of the first to the second.
func (o Options) Compare(ctx context.Context, section string, contenders ...Contender) error {
	var t Table
	if len(contenders) == 2 {
		t.Quotients = Dividing(contenders[0].Title(), contenders[1].Title())
	}
	defer o.Report(section, &t)
	return Each(o, contenders, func(_ int, c Contender) error {
		syscall.Sync() // or the syncs of one would wait for what the other has left in the page cache
		return c.Measure(ctx, func(row string, v float64) { t.Add(row, c.Title(), v) })
	})
}
