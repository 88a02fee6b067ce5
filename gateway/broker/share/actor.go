package share

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/queue"
)

const (
	// tickSpacing is the least time between two looks at all partitions, and tidyEvery the most.
	tickSpacing = 10 * time.Millisecond
	tidyEvery   = time.Second
	// memberLife is how long a member is remembered that has neither a request nor a lock.
	memberLife = 3 * time.Second
	// coordinatorWait is how long a request waits for the coordinator, beyond its own wait.
	coordinatorWait = 10 * time.Second
	// fetchGrace replaces it for a ShareFetch without acknowledgements to confirm, which then ends without records. Its client may ask no
	// other node meanwhile, and this one may be cut off.
	fetchGrace = time.Second
)

// actor serves one group on one node.
type actor struct {
	*Shares
	running *running
	group   string
	// ctx and now are those of the current message.
	ctx *actors.Context
	now time.Time
	// config is the group's in image.
	image  *metadata.Image
	config configs.ShareGroup

	partitions map[msg.TopicPartition]*partition
	// list has the same partitions in a fixed order, and closed ones until the next tick.
	list []*partition
	// stirred has those that may have something for waiting requests.
	stirred []*partition
	// turn is the latest turn that was served (turns.go), and rank that of the partition that was loaded last.
	turn, rank int64
	// leaving has the closed partitions whose last save is not committed yet.
	leaving map[msg.TopicPartition]*partition

	members map[string]*member
	workers int
	// calls has the requests in the order of their arrival, and some that have been responded to. arrivals numbers them.
	calls    []*call
	arrivals int64
	// late has those whose wait is over, and that only wait for the coordinator.
	late []*call

	sync           syncer
	timer          clock.Timer
	wakeAt, tidied time.Time
}

// member is a client that has sent requests lately.
type member struct {
	// since is the number of its first request.
	since                int64
	worker, acknowledges bool
	seen                 time.Time
	// fetches are its requests that wait for records.
	fetches []*call
	// newestTake is the latest Request.Began. lastFetch is the number of its last request for records, or 0 once it is forgotten.
	newestTake, lastFetch int64
}

// task is a message that runs on the actor.
type task func(*actor)

// Bytes implements msg.Message.
func (task) Bytes() int { return 0 }

func newActor(s *Shares, r *running, group string) *actor {
	return &actor{Shares: s, running: r, group: group, partitions: map[msg.TopicPartition]*partition{}, members: map[string]*member{},
		leaving: map[msg.TopicPartition]*partition{}}
}

// Started implements actors.Actor.
func (a *actor) Started(c *actors.Context) error {
	a.enter(c)
	a.tidied = a.now
	a.wake(a.now.Add(tidyEvery))
	return nil
}

// Receive implements actors.Actor.
func (a *actor) Receive(c *actors.Context, m msg.Message) {
	switch a.enter(c); m := m.(type) {
	case *call:
		a.begin(m)
	case task:
		m(a)
	}
}

// Idle implements actors.Actor.
func (a *actor) Idle(c *actors.Context) {
	a.enter(c)
	stirred := a.stirred
	a.stirred = nil
	sortByTurn(stirred) // the first one gets the requests that have waited for the coordinator
	for _, p := range stirred {
		p.stirred = false
		a.attend(p)
	}
	a.endLate()
	a.sendLoads()
	a.sendSaves()
	if len(a.partitions)+len(a.leaving) == 0 && a.isClosed() {
		a.running.endHandover()
	}
	if len(a.stirred) > 0 {
		a.poster()(func(*actor) {})
	}
}

// Stopped implements actors.Actor.
func (a *actor) Stopped(c *actors.Context) {
	for _, waiting := range a.calls {
		waiting.Refuse(errStopping)
	}
	for _, p := range a.list {
		p.release()
	}
	a.running.endHandover()
	if a.running.partitions.Store(0); c.FailedAssertion() != nil {
		a.retire(a.group, a.running, true) // the next request gets a new actor, which has only the saved states
	}
}

// enter takes note of the time and of changed configs.
func (a *actor) enter(c *actors.Context) {
	a.ctx, a.now = c, c.Now()
	image := a.o.Image()
	if image == a.image {
		return
	}
	before := a.config
	a.image, a.config = image, a.o.Configs.Node().ShareGroup(image, a.group)
	if a.config == before {
		return
	}
	for _, p := range a.list {
		if p.queue != nil && before.Ordered != a.config.Ordered {
			a.close(p, nil) // keys are learned while the log is read
		} else if p.queue != nil && !p.closed {
			p.queue.Configure(a.settings())
			p.cache = cache{} // it leaves out what the isolation level does
			a.stir(p)
		}
	}
}

func (a *actor) settings() queue.Settings {
	c := &a.config
	return queue.Settings{Lock: c.Lock, MaxLocks: c.MaxLocks, DeliveryLimit: c.DeliveryLimit, Backoff: c.Backoff, MaxBackoff: c.MaxBackoff,
		Ordered: c.Ordered, DeadLetters: c.DeadLetters != "", Renews: c.Renews}
}

// poster returns a function that runs f on this incarnation of the actor, and that any goroutine may call.
func (a *actor) poster() func(f task) {
	self := a.ctx.Self()
	return func(f task) {
		_ = self.Post(task(func(current *actor) { // one that has stopped has failed its requests
			if current == a {
				f(a)
			}
		}))
	}
}

// wake has tick called no later than at a time, which may be zero for never.
func (a *actor) wake(at time.Time) {
	if at.IsZero() || a.timer != nil && !at.Before(a.wakeAt) {
		return
	}
	delay := max(at.Sub(a.now), tickSpacing)
	if a.timer != nil && (!a.now.Add(delay).Before(a.wakeAt) || !a.timer.Stop()) {
		return
	}
	a.timer, a.wakeAt = a.ctx.After(delay, task((*actor).tick)), a.now.Add(delay)
}

// tick ends locks and delays, and has each partition try again what it could not do.
func (a *actor) tick() {
	a.timer = nil
	for _, p := range a.list {
		a.stir(p)
	}
	if a.now.Sub(a.tidied) >= tidyEvery {
		a.tidy()
	}
	a.wake(a.tidied.Add(tidyEvery))
}

// tidy ends what has waited too long, and forgets what is not used.
func (a *actor) tidy() {
	a.tidied = a.now
	for _, c := range a.calls {
		if !c.responded && a.now.Sub(c.arrived) > c.Wait+coordinatorWait {
			a.giveUp(c, msg.Errorf(kerr.RequestTimedOut, "the coordinator of group %.255s has not responded within %v: try again%s",
				a.group, coordinatorWait, a.sync.lastFailure()))
		} else if !c.responded && !c.Worker && len(c.unsaved) == 0 && a.now.Sub(c.arrived) > c.Wait+fetchGrace {
			a.endFetch(c)
		}
	}
	a.calls = slices.DeleteFunc(a.calls, (*call).isResponded)
	var locking []*partition
	for _, p := range a.list {
		if a.tidyPartition(p); p.serves() && p.queue.Counts().Locked > 0 {
			locking = append(locking, p)
		}
	}
	a.list = slices.DeleteFunc(a.list, func(p *partition) bool { return p.closed && !a.isLeaving(p) })
	for _, id := range slices.Collect(maps.Keys(a.members)) {
		if m := a.members[id]; len(m.fetches) == 0 && a.now.Sub(m.seen) >= memberLife &&
			!slices.ContainsFunc(locking, func(p *partition) bool { return p.queue.Holds(id) }) {
			a.forget(id)
		}
	}
	if a.reportIfDue(); len(a.list) == 0 && len(a.members) == 0 && a.sync.isQuiet() {
		a.retire(a.group, a.running, false)
	}
}

// memberOf returns the sender of a request, which is added if it is new.
func (a *actor) memberOf(c *call) *member {
	m := a.members[c.Member]
	if m == nil {
		m = &member{since: c.arrival, worker: c.Worker}
		if a.members[c.Member] = m; m.worker {
			a.workers++
		}
	}
	m.seen, m.newestTake = a.now, max(m.newestTake, c.Began)
	return m
}

func (a *actor) forget(id string) {
	m := a.members[id]
	if m == nil {
		return
	}
	if m.worker {
		a.workers--
		a.sync.reports = a.sync.reports || a.workers == 0
	}
	m.lastFetch = 0
	delete(a.members, id)
}
