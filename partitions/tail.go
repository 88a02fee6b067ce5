package partitions

import (
	"time"

	"github.com/troupe/troupe/actors"
)

// tailPause is the interval at which a leader checks the tail that it waits for (replica/tail.go).
const tailPause = 2 * time.Millisecond

// tailDue asks the actor for that check.
type tailDue struct{}

func (tailDue) Bytes() int { return 0 }

func (r *replicaActor) scheduleTailCheck(c *actors.Context) {
	if !r.tailScheduled {
		r.tailScheduled = true
		c.After(tailPause, tailDue{})
	}
}

// tailPosition implements replica.Config.TailPosition.
func (r *replicaActor) tailPosition() (next int64, tailed bool) {
	if position := r.host.o.TailPosition; position != nil {
		return position(r.spec.ID)
	}
	return 0, false
}
