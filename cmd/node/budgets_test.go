package node

import (
	"testing"
)

func TestBudgetsTakeAtMostHalfOfTheMemory(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct{ memory, sum int64 }{
		{0, 240 * mib}, {16384 * mib, 240 * mib}, {480 * mib, 240 * mib}, {128 * mib, 64 * mib}, {64 * mib, 32 * mib},
	} {
		b := budgetsFor(tt.memory)
		if got := b.sum(); got > tt.sum || got < tt.sum-8 {
			t.Errorf("with %d MiB the budgets are %d bytes together, want %d", tt.memory/mib, got, tt.sum)
		}
		if b.tails*defaultBudgets.fetches/defaultBudgets.tails-b.fetches > 8 {
			t.Errorf("with %d MiB the budgets are %+v, want the proportions of %+v", tt.memory/mib, b, defaultBudgets)
		}
	}
}
