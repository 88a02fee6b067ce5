//troupe:norace

package spelling

import "testing"

func TestEditsAreCountedAnywhereInAName(t *testing.T) {
	for name, want := range map[string]int{
		"partition": 0, "partitions": 1, "artition": 1, "partiton": 1, "parittion": 1, "pardition": 1,
		"pratitoin": 2, "artitio": 2, "party": 5,
	} {
		if !Within(name, "partition", want) || want > 0 && Within(name, "partition", want-1) {
			t.Errorf("%s: got another number of edits, want %d", name, want)
		}
	}
}
