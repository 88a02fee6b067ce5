package nodehealth

import (
	"slices"
	"testing"
	"time"
)

func TestOnlyANodeThatKeepsPausingUnlikeTheOthersIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		// every has the seconds between the pauses of each node. 0 means none, and -1 that the node is down.
		every []int
		want  []int
	}{
		"one, all the time":    {[]int{1, 0, 0}, []int{0}},
		"one, every 32 s":      {[]int{0, 32, 0}, []int{1}},
		"one, rarely":          {[]int{50, 0, 0}, nil},
		"one, beside one down": {[]int{1, 0, -1}, []int{0}},
		"two of three":         {[]int{1, 1, 0}, []int{0, 1}},
		"all":                  {[]int{1, 2, 3}, nil},
		"the only node":        {[]int{1}, nil},
	} {
		v, all := start(make([]int64, len(c.every))...)
		named := func() (nodes []int) {
			for i, m := range all {
				if m.KeepsPausing() {
					nodes = append(nodes, i)
				}
			}
			return nodes
		}
		v.Advance(5 * time.Second)
		for second := range 170 {
			for i, m := range all {
				if m.down = c.every[i] < 0; c.every[i] > 0 && second%c.every[i] == 0 {
					m.network.checked = m.network.checked.Add(-time.Second)
				}
			}
			v.Advance(time.Second)
			if got := named(); second > 100 && !slices.Equal(got, c.want) {
				t.Fatalf("%s, after %d s: got the nodes %v, want %v", name, second, got, c.want)
			}
		}
		v.Advance(pauseMemory)
		if named() != nil || !all[0].Fit(0) {
			t.Errorf("%s, after the pauses: got the nodes %v, and node 0 is fit: %t; want none and true", name, named(), all[0].Fit(0))
		}
	}
}
