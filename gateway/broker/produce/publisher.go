package produce

import "github.com/troupe/troupe/gateway/auth"

// Publisher is a principal whose batches may be slow to validate. Its entries keep their order in each partition, but wait for that
// outside of the partition's queue, and with their own share of memory and of validation slots. So they delay nobody else's.
type Publisher struct {
	principal auth.Principal
	// validations limits how many of its batches compete for Queues.validations, however many partitions they are for.
	validations chan struct{}
}

// NewPublisher returns a publisher. Those with the same name have one share of memory, but no order among each other.
func (all *Queues) NewPublisher(name string) *Publisher {
	return &Publisher{principal: auth.Principal{Type: "Publisher", Name: name}, validations: make(chan struct{}, cap(all.validations))}
}

// Principal returns the holder of the publisher's shares.
func (p *Publisher) Principal() auth.Principal { return p.principal }

// line has a publisher's entries for one partition, from the first that is still being validated.
type line struct {
	waiting []*Entry
	// validations takes the place of Queue.validations.
	validations chan struct{}
}

// joinLine adds an entry to its publisher's line. The caller holds mu.
func (q *Queue) joinLine(e *Entry) {
	if e.line = q.lines[e.Publisher]; e.line == nil {
		if q.lines == nil {
			q.lines = map[*Publisher]*line{}
		}
		e.line = &line{validations: make(chan struct{}, cap(q.validations))}
		q.lines[e.Publisher] = e.line
	}
	e.line.waiting = append(e.line.waiting, e)
}

// advanceLine moves the validated entries at the head of a publisher's line to the queue. The caller holds mu.
func (q *Queue) advanceLine(p *Publisher) {
	l := q.lines[p]
	if l == nil {
		return
	}
	for ; len(l.waiting) > 0 && !l.waiting[0].validating; l.waiting[0], l.waiting = nil, l.waiting[1:] {
		q.waiting = append(q.waiting, l.waiting[0])
		l.waiting[0].Queued()
	}
	if len(l.waiting) == 0 {
		delete(q.lines, p)
	}
}
