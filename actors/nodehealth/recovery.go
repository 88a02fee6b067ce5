package nodehealth

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// recovery turns the symptoms of each check into a sickness that does not flap.
type recovery struct {
	sick msg.Sickness
	// changed is when the node last became sick or healthy, and seen when it last had the symptom of each bit.
	changed   time.Time
	seen      [8]time.Time
	probation time.Duration
}

func (r *recovery) observe(symptoms msg.Sickness, now time.Time) {
	wasSick := r.sick != 0
	r.sick |= symptoms
	for bit := range r.seen {
		if symptoms&(1<<bit) != 0 {
			r.seen[bit] = now
		} else if now.Sub(r.seen[bit]) >= r.probation {
			r.sick &^= 1 << bit
		}
	}
	switch {
	case wasSick == (r.sick != 0):
		return
	case wasSick:
	case now.Sub(r.changed) < msg.RelapseWithin:
		r.probation = min(2*r.probation, msg.LongestProbation)
	default:
		r.probation = msg.FirstProbation
	}
	r.changed = now
}
