package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/validate"
)

var (
	refusalTimedOut = validate.Refuse(kerr.RequestTimedOut, "the batch was not committed in time; whether it will be is unknown")
	refusalShed     = validate.Refuse(kerr.RequestTimedOut, "the node is overloaded; nothing was appended, try again")
)

// expire answers REQUEST_TIMED_OUT for the partitions that have not answered. Their later answers are ignored, and the batches that were
// not posted yet are shed.
func (p *produceRequest) expire() {
	p.mu.Lock()
	if p.finished {
		p.mu.Unlock()
		return
	}
	p.finished = true
	for i := range p.appends {
		a := &p.appends[i]
		if a.out.BaseOffset >= 0 || a.out.ErrorCode != 0 {
			continue
		}
		if i < p.window.posted {
			p.setError(a.out, refusalTimedOut)
		} else {
			p.setError(a.out, refusalShed)
		}
		p.rejected().note(p.number, a.partition, a.batch[0], kerr.RequestTimedOut)
	}
	p.mu.Unlock()
	p.answer()
}
