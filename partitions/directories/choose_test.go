package directories

import "testing"

func TestOnlyClearlyMoreFreeSpaceBreaksTie(t *testing.T) {
	const free = 10 << 30
	for more, want := range map[int64]int{0: 0, 4096: 0, 1 << 30: 1} {
		if got := choose([]candidate{{logs: 3, free: free}, {logs: 3, free: free + more}}); got != want {
			t.Errorf("with %d bytes more in the second directory: got directory %d, want %d", more, got, want)
		}
	}
}
