package share

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// call is a request on its way through the actor. It is responded to when its acknowledgements are saved, and its fetch has ended.
type call struct {
	*Request
	done      func(*Response)
	response  Response
	responded bool

	arrival int64
	arrived time.Time
	member  *member
	// unsaved has the indexes of the Acks that wait for the coordinator.
	unsaved map[int]bool

	// fetching is set until it has got records or an error, or has waited long enough. waits means that it is among the waiters of from.
	fetching, waits bool
	from            []*partition
	timer           clock.Timer
	records, bytes  int
	// lastAttempt is set if it has a record that must come alone.
	lastAttempt bool
	// locked has the partitions of its records, whose locks last until expires.
	locked  []*partition
	expires time.Time
}

// Bytes implements msg.Message. Sessions and maxWorkerCalls limit the calls.
func (*call) Bytes() int { return 0 }

// Refuse implements msg.Request.
func (c *call) Refuse(err error) {
	if c.responded {
		return
	}
	if c.responded = true; msg.Code(err) == kerr.UnknownServerError.Code {
		err = msg.Errorf(kerr.NotLeaderForPartition, "the node has lost the group's locks (%v): try again", err)
	}
	c.done(failed(c.Request, err))
}

func (c *call) isResponded() bool { return c.responded }

// begin carries out a request as far as it can.
func (a *actor) begin(c *call) {
	if c.Yield != nil {
		a.yield(c)
		return
	}
	a.arrivals++
	c.arrival, c.arrived, c.fetching = a.arrivals, a.now, true
	c.response = Response{Acked: make([]Acked, len(c.Acks)), Lock: a.config.Lock}
	if len(a.calls) == cap(a.calls) {
		a.calls = slices.DeleteFunc(a.calls, (*call).isResponded)
		a.calls = slices.Grow(a.calls, len(a.calls))
	}
	a.calls = append(a.calls, c)
	c.member = a.memberOf(c)
	for _, other := range slices.Clone(c.member.fetches) {
		if c.Leave || c.Cancel != 0 && other.ID == c.Cancel {
			a.endFetch(other)
		}
	}
	for i := range c.Acks {
		a.acknowledge(c, i)
	}
	if c.Leave {
		a.leave(c.Member)
	}
	a.beginFetch(c)
}

// respondIfDone responds to a request that waits for nothing more.
func (a *actor) respondIfDone(c *call) {
	if c.responded || c.fetching || len(c.unsaved) > 0 {
		return
	}
	a.withholdUnlocked(c)
	response := c.response
	c.responded, c.member.seen, c.response, c.locked = true, a.now, Response{}, nil // lists may keep the call for a while
	c.done(&response)
}

// withholdUnlocked removes the records whose locks have ended while a request's acknowledgements were saved. Others may have them by now,
// or have finished them.
func (a *actor) withholdUnlocked(c *call) {
	for _, p := range c.locked {
		if p.closed || !a.now.Before(c.expires) {
			c.response.Deliveries = slices.DeleteFunc(c.response.Deliveries, func(d Delivery) bool {
				return d.Partition == p.id && d.Ranges != nil
			})
		}
	}
}

// giveUp fails what a request still waits for.
func (a *actor) giveUp(c *call, err error) {
	for i := range c.unsaved {
		c.response.Acked[i].Err = err
		if p := a.partitions[c.Acks[i].Partition]; p != nil && p.restoreProblem() != "" {
			c.response.Acked[i].Err = msg.Errorf(kerr.RequestTimedOut, "reading the group's unfinished records: %s", p.problem)
		}
	}
	clear(c.unsaved)
	for _, p := range c.from {
		if c.fetching && !p.isReadyFor(c) {
			c.response.Deliveries = append(c.response.Deliveries, Delivery{Partition: p.id, Err: err})
		}
	}
	a.endFetch(c)
}

// endWaits ends all fetches.
func (a *actor) endWaits() {
	for _, c := range a.calls {
		a.endFetch(c)
	}
}
