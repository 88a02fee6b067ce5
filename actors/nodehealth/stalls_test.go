package nodehealth

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestRelapseProlongsTheFaultButNotTheStall(t *testing.T) {
	v, all := start(0, 0)
	for _, want := range []time.Duration{2 * time.Minute, 10 * time.Minute, 2 * time.Minute} {
		all[0].NoteResignation()
		v.Advance(time.Second)
		all[0].NoteResignation() // another leader, which is no relapse
		var named, stalled time.Duration
		for all[0].LeadersStall() {
			if named += time.Second; all[1].Stalled(0) {
				stalled += time.Second
			}
			v.Advance(time.Second)
		}
		if named.Round(time.Minute) != want || stalled > msg.StallProbation+time.Second || !all[1].Fit(0) {
			t.Errorf("got a fault for %v, a stall for %v, and fit: %t; want %v, a minute and true", named, stalled, all[1].Fit(0), want)
		}
		v.Advance(5 * time.Second)
	}
}
