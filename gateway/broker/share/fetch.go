package share

import (
	"errors"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/quota"
)

// beginFetch acquires records for a request, or lets it wait for them.
func (a *actor) beginFetch(c *call) {
	if c.MaxRecords <= 0 || c.Leave || a.isClosed() || a.isThrottled(c) {
		a.endFetch(c)
		return
	}
	c.member.lastFetch = c.arrival
	for _, id := range a.partitionsOf(c) {
		p, err := a.openPartition(c, id, false)
		switch {
		case err != nil:
			c.response.Deliveries = append(c.response.Deliveries, Delivery{Partition: id, Err: err})
		case !p.isReadyFor(c):
			a.markDirty(p)
			fallthrough
		default:
			c.from, p.asker, p.askedIn = append(c.from, p), c.member, c.arrival
		}
	}
	sortByTurn(c.from)
	for _, p := range c.from {
		if p.isReadyFor(c) && !c.lastAttempt && c.records < c.MaxRecords && c.bytes < max(c.MaxBytes, 1) {
			a.acquire(p, c, p.waiting+1)
		}
	}
	if len(c.response.Deliveries) > 0 || len(c.from) == 0 || slices.ContainsFunc(c.from, func(p *partition) bool { return p.closed }) {
		a.endFetch(c)
		return
	}
	c.waits, c.member.fetches = true, append(c.member.fetches, c)
	for _, p := range c.from {
		p.addWaiter(c)
		a.awaitRecords(p)
	}
	if c.Wait > 0 {
		c.timer = a.ctx.After(c.Wait, task(func(a *actor) { a.late = append(a.late, c) }))
	} else {
		a.late = append(a.late, c)
	}
}

func (a *actor) isThrottled(c *call) bool { return a.o.Quotas.Pause(c.Payer, quota.Consumed) > 0 }

func (a *actor) partitionsOf(c *call) []msg.TopicPartition {
	ids := slices.Clip(c.Partitions)
	for _, topic := range c.Topics {
		t, _ := a.image.TopicByID(topic)
		for n := int32(0); t != nil && t.Has(n); n++ {
			id := msg.TopicPartition{Topic: topic, Partition: n}
			if hosted, here := a.o.Directory.Partition(id); here && hosted.View().State().Leads(a.o.Node) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// endLate ends the fetches whose wait is over, once they have had a look at each partition.
func (a *actor) endLate() {
	a.late = slices.DeleteFunc(a.late, func(c *call) bool {
		if !slices.ContainsFunc(c.from, func(p *partition) bool {
			return !p.isReadyFor(c) && p.restoreProblem() == "" || p.unread || p.rereading
		}) {
			a.endFetch(c)
		}
		return !c.fetching
	})
}

func (a *actor) endFetch(c *call) {
	if c.waits {
		for _, p := range c.from {
			p.waiting--
			p.used = a.now
		}
		c.member.fetches = slices.DeleteFunc(c.member.fetches, func(other *call) bool { return other == c })
	}
	if c.timer != nil {
		c.timer.Stop()
	}
	c.fetching, c.waits, c.from, c.timer = false, false, nil, nil
	a.respondIfDone(c)
}

func (p *partition) addWaiter(c *call) {
	if len(p.waiters) > 2*p.waiting {
		p.waiters = slices.DeleteFunc(p.waiters, func(c *call) bool { return !c.waits })
	}
	p.waiters = append(p.waiters, c)
	p.waiting++
}

// serveWaiters gives a partition's records to the requests that wait. Each is responded to at once, which leaves the records of other
// partitions to others.
func (a *actor) serveWaiters(p *partition) {
	p.unread = false
	for c := range inServingOrder(p.waiters) {
		if !c.waits || !p.isReadyFor(c) {
			continue
		}
		if a.isThrottled(c) {
			a.endFetch(c)
			continue
		}
		more := a.acquire(p, c, p.waiting)
		if len(c.response.Deliveries) > 0 {
			a.endFetch(c)
		}
		if !more {
			break
		}
	}
	a.awaitRecords(p)
}

// acquire adds records of a partition to a response. It reports whether there may be some for other members.
func (a *actor) acquire(p *partition, c *call, waiting int) (more bool) {
	view := a.viewOf(p)
	if view == nil {
		return false
	}
	p.used = a.now
	state := view.State()
	if p.seen = state.Readable(a.config.Isolation); !state.ServesAsLeader(a.o.Node, a.now) {
		a.wake(a.now.Add(5 * tickSpacing)) // the lease is renewed, or another node leads
		return false
	}
	d := queue.Demand{Member: c.Member, Max: c.MaxRecords - c.records, WholeBatches: c.WholeBatches, Waiting: waiting,
		Fresh: c.Fresh, Accompanied: c.records > 0, New: !c.member.acknowledges}
	err := a.readAhead(p, view, d, c.MaxBytes-c.bytes)
	out := gatherer{actor: a, partition: p, view: view, call: c}
	d.Unread = max(0, p.seen-p.queue.Next())
	before := c.records
	if ranges := p.queue.Acquire(d, a.now, out.check); ranges != nil {
		used := c.records - before
		if p.queue.IsLastAttempt(ranges) {
			c.lastAttempt, used = true, c.MaxRecords // it takes the whole request from the other partitions
		}
		a.advanceTurn(p, used)
		delivery := Delivery{Partition: p.id, Ranges: ranges, Batches: out.batches(), Released: p.queue.WereReleased(ranges)}
		a.o.Quotas.Charge(c.Payer, quota.Consumed, float64(delivery.bytes()))
		c.response.Deliveries = append(c.response.Deliveries, delivery)
		c.locked, c.expires, c.response.Lock = append(c.locked, p), a.now.Add(a.config.Lock), a.config.Lock
		a.wake(p.queue.Deadline())
	} else if err = errors.Join(err, out.err); err != nil && !errors.Is(err, errLater) {
		p.problem = err.Error()
		c.response.Deliveries = append(c.response.Deliveries, Delivery{Partition: p.id, Err: err})
	}
	if p.queue.Changed() {
		a.markDirty(p)
	}
	p.settleMemory()
	return !p.unread && (p.queue.Counts().Ready > 0 || d.Unread > 0 && !p.queue.Full())
}

// gatherer collects the batches of the records that a request acquires from a partition.
type gatherer struct {
	*actor
	partition *partition
	view      msg.View
	call      *call
	parts     []part
	err       error
}

// part is the offsets that are wanted of a batch.
type part struct {
	*batch
	offsets []int64
}

// check implements the callback of queue.Acquire.
func (g *gatherer) check(offset int64) queue.Verdict {
	if len(g.parts) == 0 || offset > g.parts[len(g.parts)-1].LastOffset() {
		b, err := g.batchToSend(offset)
		switch g.err = err; {
		case err != nil:
			return queue.Stop
		case b == nil:
			return queue.Gone
		case !g.fits(len(b.Batch)):
			return queue.Stop
		}
		g.parts = append(g.parts, part{batch: b})
	}
	last := &g.parts[len(g.parts)-1]
	if offset < g.view.State().LogStart || !g.has(g.partition, last.batch, offset) {
		return queue.Gone
	}
	last.offsets = append(last.offsets, offset)
	g.call.records++
	return queue.Fits
}

// batchToSend is batchAt. A large batch that a response had no room for may have left the cache, so it is read again only once there is
// room. Otherwise the retries of many groups would allocate faster than the garbage collector frees.
func (g *gatherer) batchToSend(offset int64) (*batch, error) {
	p, c := g.partition, g.call
	if size := p.unsent; size > 0 && c.bytes == 0 && c.Memory != nil {
		if !c.Memory.GrowAtOnce(size) {
			g.retrySoon(p)
			return nil, errLater
		}
		p.unsent = 0
		defer c.Memory.Correct(-size) // for fits to reserve
	}
	return g.batchAt(p, g.view, offset)
}

// fits reserves a batch of the response.
func (g *gatherer) fits(size int) bool {
	c := g.call
	switch {
	case c.bytes > 0 && (c.bytes+size > c.MaxBytes || c.Memory != nil && !c.Memory.TryGrow(size)):
		return false
	case c.bytes == 0 && c.Memory != nil && !c.Memory.GrowAtOnce(size):
		if size > windowBytes {
			g.partition.unsent = size
		}
		g.retrySoon(g.partition)
		return false
	}
	c.bytes += size
	return true
}

// batches returns the batches. Of a large one it leaves out the other records, or its many workers would each get all of it.
func (g *gatherer) batches() (all [][]byte) {
	const small = 2 << 10
	for _, p := range g.parts {
		switch {
		case len(p.offsets) == 0:
		case len(p.Batch) <= small || 2*len(p.offsets) > int(p.Count()):
			all = append(all, p.Batch)
		default:
			all = append(all, g.trim(g.partition, p.Batch, p.offsets))
		}
	}
	return all
}
