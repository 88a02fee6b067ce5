package headroom

import "testing"

func TestOnlySmallHeapsGetMoreThanTheDefault(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 4 << 20: 400, 8 << 20: 200, 16 << 20: 100, 8 << 30: 100} {
		if got := percentFor(live); got != want {
			t.Errorf("%d live bytes: got GOGC=%d, want %d", live, got, want)
		}
	}
}
