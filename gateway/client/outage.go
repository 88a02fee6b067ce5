package client

import (
	"sync"
	"time"
)

// longWait is when a wait is first reported in the default log. It is reported again each time that it has doubled.
const longWait = 30 * time.Second

// groupOutage is the warning of a member or worker whose requests fail.
const groupOutage = "the group can't be reached or joined; the client keeps trying"

// outage reports an operation that is retried without end, once it has failed for long.
type outage struct {
	cfg   *config
	text  string
	about []any // attributes of the warning

	mu       sync.Mutex
	since    time.Time // zero while the operation succeeds
	reported time.Duration
}

func (c *config) newOutage(text, group string) *outage {
	return &outage{cfg: c, text: text, about: []any{"group", group}}
}

// newReadOutage is for a reader without a group.
func (c *config) newReadOutage(about ...any) *outage {
	return &outage{cfg: c, text: "fetches keep failing; the client keeps trying", about: about}
}

// note takes the result of an attempt.
func (o *outage) note(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch now := o.cfg.clock.Now(); {
	case err == nil:
		o.since, o.reported = time.Time{}, 0
	case o.since.IsZero():
		o.since = now
	case now.Sub(o.since) >= max(longWait, 2*o.reported):
		o.reported = now.Sub(o.since)
		o.cfg.lossLog().With(o.about...).Warn(o.text, "for", o.reported.Round(time.Second), "error", err)
	}
}
