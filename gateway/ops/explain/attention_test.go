package explain

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestExaminedGroupsAreBoundedByTheirPartitions(t *testing.T) {
	for _, tt := range []struct{ width, groups int }{{1, maxExamined}, {maxPartitions / 4, 4}, {100_000, 1}} {
		var a Attention
		names, partitions := a.choose(make([]msg.ListedGroup, 10_000), func([]string) int { return tt.width })
		if len(names) != tt.groups || partitions != tt.groups*tt.width || a.Unexamined != 10_000-tt.groups {
			t.Errorf("%d partitions each: got %d groups with %d partitions and %d left out, want %d groups", tt.width, len(names),
				partitions, a.Unexamined, tt.groups)
		}
	}
}

func TestHarmlessGroupsDoNotHideATroubledOne(t *testing.T) {
	var names []string
	for i := range 30 {
		names = append(names, fmt.Sprint(i))
	}
	for name, tt := range map[string]struct {
		troubled    []string
		late        bool
		found, more int
	}{
		"one after many harmless ones": {names[17:18], false, 1, 30 - maxExplained},
		"all":                          {names, false, roundSize, 30 - roundSize},
		"with a silent node":           {names[17:18], true, 0, 30 - roundSize},
	} {
		var a Attention
		verdict := func(group string) *Verdict { return &Verdict{Problem: slices.Contains(tt.troubled, group)} }
		if a.judge(names, verdict, func() bool { return tt.late }); len(a.Groups) != tt.found || a.MoreGroups != tt.more {
			t.Errorf("%s: got %d groups and %d more, want %d and %d", name, len(a.Groups), a.MoreGroups, tt.found, tt.more)
		}
	}
}
