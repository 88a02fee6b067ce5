package share

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// partitionLife is how long the state of a partition stays loaded while nobody uses it.
	partitionLife = 30 * time.Second
	// recordBytes is about what an unfinished record takes. A partition may always have fewRecords.
	recordBytes = 80
	fewRecords  = 128
)

// partition is a group's state in a partition that this node leads.
type partition struct {
	id    msg.TopicPartition
	topic string
	// hosted is the log, which this node leads in epoch.
	hosted msg.Partition
	epoch  int32
	// queue is nil until the state is loaded. owner is the coordinator's token for it.
	queue *queue.Queue
	owner uint64
	// confirmed is the number of the last request that had arrived when the coordinator was last asked, and agreed, that this node owns it.
	confirmed int64
	closed    bool
	handover  handover
	// acksOnly is set if only acknowledgements have asked for it. These create no state.
	acksOnly bool
	// workersOnly is set if only workers have asked for it. These create no group that lacks configs.
	workersOnly bool
	used        time.Time
	// startTime is where a group without state begins, if that is by duration. It is fixed, since a search may take several attempts.
	// stateless means that the coordinator has no state, so that the start is needed.
	startTime int64
	stateless bool
	// noGroup is the coordinator's error if it has no share group with the name, either.
	noGroup error
	// configAwaited is set by confirmConfig, and configConfirmed too if a controller has responded. opening is the log's state from before
	// that wait, for a start at its end.
	configAwaited, configConfirmed bool
	opening                        *msg.State
	// problem is why records could not be read.
	problem string
	// missedSince is since when each read has had to wait for object storage, or zero.
	missedSince time.Time
	blocker     blocker

	// waiters has the requests that wait for records, of which there are waiting, and some that no longer do.
	waiters []*call
	waiting int
	// turn orders the partitions that a request reads, from the lowest on (turns.go). rank numbers the loads, and breaks ties.
	turn, rank int64
	// asker has last asked for its records, in the request with the number askedIn.
	asker   *member
	askedIn int64
	// unread is set while the log has records that could not be looked at yet.
	unread bool
	// rereading is set while backlogs wait for their next step.
	rereading bool
	// alarm rings when the offset awaited can be read.
	alarm   *msg.Alarm
	awaited int64
	// seen is up to where the log could be read at the last look.
	seen  int64
	cache cache

	// unsaved has the acknowledgements that the next save confirms, and deferred those that are not applied yet.
	unsaved, deferred []pendingAcks
	// resave is set if the last save has failed.
	stirred, dirty, saving, resave bool
	letters                        letters

	// principal has opened it, and pays for slot and memory.
	principal    auth.Principal
	slot, memory budget.Reservation
	// tight is set while there is no more of that memory.
	tight bool
	// lacked is the memory that the last attempt to decode a batch did not get, or 0.
	lacked int
	// unsent is the size of a large batch for which the last response had no room, or 0.
	unsent int
}

func (p *partition) serves() bool { return !p.closed && p.queue != nil && !p.queue.Restoring() }

func (p *partition) isReadyFor(c *call) bool { return p.serves() && p.confirmed >= c.member.since }

// restoreProblem returns why the unfinished records of a loaded state can't be read, or "".
func (p *partition) restoreProblem() string {
	if p.queue == nil || !p.queue.Restoring() {
		return ""
	}
	return p.problem
}

// leading returns a partition that this node leads, with its view.
func (a *actor) leading(id msg.TopicPartition) (msg.Partition, msg.View, error) {
	if t, exists := a.image.TopicByID(id.Topic); !exists {
		return nil, nil, kerr.UnknownTopicID
	} else if !t.Has(id.Partition) {
		return nil, nil, kerr.UnknownTopicOrPartition
	}
	hosted, here := a.o.Directory.Partition(id)
	if !here {
		return nil, nil, errNotLed
	}
	view := hosted.View()
	if err := view.State().Err; err != nil {
		return nil, nil, err
	} else if !view.State().Leads(a.o.Node) {
		return nil, nil, errNotLed
	}
	return hosted, view, nil
}

// viewOf returns the latest view of a partition. If its leadership has changed, it closes it and returns nil.
func (a *actor) viewOf(p *partition) msg.View {
	if p.closed {
		return nil
	}
	hosted, view, err := a.leading(p.id)
	if err == nil && view.State().Epoch == p.epoch {
		p.hosted = hosted
		return view
	}
	a.close(p, err)
	return nil
}

// openPartition returns a partition, and begins to load its state if it is new.
func (a *actor) openPartition(c *call, id msg.TopicPartition, acksOnly bool) (*partition, error) {
	if p := a.partitions[id]; p != nil && a.viewOf(p) != nil {
		p.used, p.acksOnly, p.workersOnly = a.now, p.acksOnly && acksOnly, p.workersOnly && c.Worker
		return p, nil
	}
	if a.isClosed() {
		return nil, errStopping
	}
	hosted, view, err := a.leading(id)
	if err != nil {
		return nil, err
	}
	t, _ := a.image.TopicByID(id.Topic)
	p := &partition{id: id, topic: t.Name, hosted: hosted, epoch: view.State().Epoch, used: a.now, principal: c.Principal,
		slot: a.open.For(c.Principal), memory: a.queueBytes.For(c.Principal), acksOnly: acksOnly, workersOnly: c.Worker,
		handover: handover{yielded: msg.NoNode}}
	if !p.slot.TryGrow(1) {
		return nil, errTooMany
	}
	a.partitions[id], a.list, a.sync.unloaded = p, append(a.list, p), append(a.sync.unloaded, p)
	a.running.partitions.Store(int64(len(a.partitions)))
	return p, nil
}

// close drops a partition. Its waiters get err, or nothing, and their next request loads it again. Acknowledgements that it has accepted
// and the locks of workers are still saved, unless the next owner comes first.
func (a *actor) close(p *partition, err error) {
	if p.closed {
		return
	}
	p.closed = true
	delete(a.partitions, p.id)
	a.running.partitions.Store(int64(len(a.partitions)))
	for _, c := range p.waiters {
		if c.waits && err != nil {
			c.response.Deliveries = append(c.response.Deliveries, Delivery{Partition: p.id, Err: err})
		}
		a.endFetch(c)
	}
	if err == nil {
		err = errNotLed
	}
	a.refuse(p.deferred, err)
	if p.queue != nil {
		a.beginHandover(p)
		a.count(p.queue.TakeTally())
	}
	p.release()
}

func (p *partition) release() {
	if p.alarm != nil {
		p.alarm.PutOff()
	}
	p.waiters, p.deferred, p.cache = nil, nil, cache{}
	p.slot.Release()
	p.memory.Release()
}

// stir has a partition attended to when the mailbox is empty.
func (a *actor) stir(p *partition) {
	if !p.stirred {
		p.stirred, a.stirred = true, append(a.stirred, p)
	}
}

// retrySoon is for a partition that has found no memory.
func (a *actor) retrySoon(p *partition) {
	p.unread = true
	a.wake(a.now.Add(2 * tickSpacing))
}

// attend does all that a partition can do now.
func (a *actor) attend(p *partition) {
	view := a.viewOf(p)
	if a.isLeaving(p) {
		a.continueHandover(p)
	}
	if view == nil || p.queue == nil || p.queue.Restoring() && !a.restore(p, view) {
		return
	}
	p.seen = view.State().Readable(a.config.Isolation)
	p.queue.Tick(a.now)
	p.queue.Trim(view.State().LogStart)
	a.applyDeferred(p, view)
	a.readBacklogs(p, view)
	a.serveWaiters(p)
	if p.closed {
		return
	}
	if a.sendDeadLetters(p, view); p.queue.Changed() {
		a.markDirty(p)
	}
	a.wake(p.queue.Deadline())
}

// awaitRecords has the log wake a partition that requests wait for. While there are unread records, they wait for locks instead.
func (a *actor) awaitRecords(p *partition) {
	if p.waiting > 0 && p.serves() && p.queue.Next() >= p.seen {
		a.awaitLog(p, p.queue.Next())
	}
}

// awaitLog stirs a partition when an offset can be read, or its leadership changes.
func (a *actor) awaitLog(p *partition, offset int64) {
	if p.alarm != nil && !p.alarm.Expired() && p.awaited == offset {
		return
	} else if p.alarm != nil {
		p.alarm.PutOff()
	}
	p.awaited, p.alarm = offset, &msg.Alarm{To: a.ctx.Self(), With: task(func(current *actor) {
		if current == a {
			a.stir(p)
		}
	})}
	if p.hosted.Post(&msg.Wait{Offset: offset, Isolation: a.config.Isolation, Epoch: p.epoch, Waiter: p.alarm}) != nil {
		p.alarm = nil // it has stopped, which the next tick sees
	}
}

// settleMemory reserves what a partition keeps, and finds out whether it may keep more. If not, it drops the cache.
func (p *partition) settleMemory() {
	const unit = 32 << 10
	records := max(0, p.queue.Size()-fewRecords) * recordBytes
	need, spare := records+p.cache.size(), 0
	if need = (need + unit - 1) / unit * unit; need == p.memory.Held() && need > 0 && !p.tight {
		return
	}
	if records > stepBytes {
		spare = maxQueueBytes / 4 // for the partitions that are not stuck
	}
	p.memory.Correct(need - p.memory.Held())
	if p.tight = p.memory.GrowUpTo(unit, spare) < unit; p.tight {
		p.cache, need = cache{}, records
	}
	p.memory.Shrink(need)
}

// isCrowded reports whether a partition has as many records as the memory allows.
func (p *partition) isCrowded() bool {
	return p.tight && p.queue.Size() >= fewRecords && !p.queue.Restoring()
}

// tidyPartition frees what a partition does not need, and closes one that is not used. Finding a new group's start may take longer than
// each of its requests waits, so that continues between them.
func (a *actor) tidyPartition(p *partition) {
	view := a.viewOf(p)
	if view == nil {
		return
	}
	busy := p.waiting > 0 || len(p.unsaved)+len(p.deferred) > 0 || p.dirty && p.queue != nil && p.queue.Changed()
	if p.queue != nil {
		a.count(p.queue.TakeTally())
		counts := p.queue.Counts()
		busy = busy || counts.Locked+counts.Dying > 0
		if counts.Ready == 0 || a.now.Sub(p.used) > tidyEvery {
			p.cache = cache{}
		}
		if p.serves() {
			a.checkBlockers(p, view)
		}
		p.settleMemory()
		a.stir(p)
	}
	if busy {
		p.used = a.now
	} else if a.now.Sub(p.used) >= partitionLife && !p.awaitsTurn() || p.queue == nil && !p.stateless {
		a.close(p, nil)
	}
}
