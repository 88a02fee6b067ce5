package rest

import (
	"slices"
	"testing"
	"time"
)

func TestBacklogsOfAStreamWaitForEachOtherOnlyUntilTheRoundEnds(t *testing.T) {
	var stream turns
	now := time.Unix(1e9, 0)
	for _, step := range []struct {
		name             string
		behind, caughtUp []int
		after            time.Duration
		want             []int
	}{
		{name: "the first round", behind: []int{0, 1, 2}, caughtUp: []int{3}, want: []int{0, 1, 2}},
		{name: "one is early", behind: []int{0}},
		{name: "all have returned", behind: []int{1}, caughtUp: []int{2}, want: []int{0, 1}},
		{name: "one is slow", behind: []int{0}, after: longestRound - 1},
		{name: "the round ends", after: 1, want: []int{0}},
		{name: "the slow one is not awaited again", behind: []int{0}, want: []int{0}},
		{name: "it joins again", behind: []int{1, 0}, want: []int{1, 0}},
	} {
		for _, index := range slices.Concat(step.behind, step.caughtUp) {
			stream.finish(index, slices.Contains(step.behind, index))
		}
		now = now.Add(step.after)
		if got := stream.due(now); !slices.Equal(got, step.want) {
			t.Fatalf("%s: got the partitions %v, want %v", step.name, got, step.want)
		}
	}
}
