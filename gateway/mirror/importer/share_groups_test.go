package importer

import "testing"

func TestStartOffsetsFollowTheSourceBackUnlessTheyHaveChangedHere(t *testing.T) {
	var starts shareStarts
	for _, step := range []struct {
		source, here int64
		moves        bool
	}{{3, 9, false}, {9, 9, false}, {4, 9, true}, {4, 12, false}, {15, 12, true}} {
		c := Committed{Group: "mailer", Topic: "jobs", Source: step.source, Here: step.here}
		if c.used = starts.usedHere(&c, "jobs"); c.moves(c.Source) != step.moves {
			t.Errorf("%d in the source and %d here: got a move %t, want %t", c.Source, c.Here, !step.moves, step.moves)
		}
	}
}
