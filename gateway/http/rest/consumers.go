package rest

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// maxConsumers is the limit of one principal's consumers on a node. All principals share twice as many.
	maxConsumers = 5000
	// maxKeptBytes is the limit of the names that these keep between requests: their own, and those of their groups and topics. All
	// principals share twice as much.
	maxKeptBytes = 32 << 20
	// maxPolling limits the assigned partitions that the consumers of one principal read at a time. All principals share twice as many.
	// Further requests wait.
	maxPolling = 10_000
	// touchInterval is the interval at which consumers without requests stay in their groups. They give up partitions that
	// others are to have within two of them.
	touchInterval = 5 * time.Second
	// idleTimeout is how long a consumer may have no request before it is removed.
	idleTimeout = 5 * time.Minute
)

// consumers are those of a node. Each belongs to the user who created it, and only that one can use it.
type consumers struct {
	slots, memory *budget.Budget

	mu     sync.Mutex
	byName map[consumerName]*consumer
	closed bool
}

type consumerName struct{ group, name string }

// add adds a consumer. It makes up a name if there is none.
func (all *consumers) add(c *consumer) error {
	all.mu.Lock()
	defer all.mu.Unlock()
	if c.id.name == "" {
		c.id.name = "consumer-" + rand.Text()
	}
	c.slot, c.kept = all.slots.For(c.client.Principal), all.memory.For(c.client.Principal)
	switch {
	case all.closed:
		return fail(codeRetriable, "the node is stopping: create the consumer at another one")
	case all.byName[c.id] != nil:
		return fail(codeExists, "group %s has a consumer %s at this node already", c.id.group, c.id.name)
	case !c.slot.TryGrow(1):
		return fail(codeRetriable, "%s has as many consumers at this node as it may, at most %d: delete some, or use another node",
			c.client.Principal, maxConsumers)
	case all.byName == nil:
		all.byName = map[consumerName]*consumer{}
	}
	if err := c.keep(0); err != nil {
		c.slot.Release()
		return err
	}
	all.byName[c.id] = c
	return nil
}

// remove removes a consumer, and reports whether it was there.
func (all *consumers) remove(c *consumer) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byName[c.id] != c {
		return false
	}
	delete(all.byName, c.id)
	return true
}

// excludeDenied makes the consumers whose clients have lost access give up their partitions. They keep their subscriptions, so a client
// that has only changed its password joins again with its next request.
func (all *consumers) excludeDenied() {
	all.mu.Lock()
	list := slices.Collect(maps.Values(all.byName))
	all.mu.Unlock()
	for _, c := range list {
		if m := c.member(); m != nil && c.checkMembership(m) != nil && m.excluded.CompareAndSwap(false, true) {
			go c.leave(m)
		}
	}
}

// find returns the consumer that the path names.
func (q *request) find() (*consumer, error) {
	all := &q.api.consumers
	all.mu.Lock()
	defer all.mu.Unlock()
	c := all.byName[consumerName{q.PathValue("group"), q.PathValue("consumer")}]
	if c == nil || c.client.Principal != q.client.Principal {
		return nil, q.noConsumer()
	}
	if groups := q.client.Groups; groups != c.acting().Groups {
		c.groups.Store(new(groups))
	}
	return c, nil
}

// acting returns the client for what the consumer does between requests.
func (c *consumer) acting() *auth.Client {
	if groups := c.groups.Load(); groups != nil {
		return c.client.WithGroups(*groups)
	}
	return c.client
}

func (q *request) noConsumer() error {
	return fail(codeNoConsumer, "group %s has no consumer %s at this node: it was deleted, had no request for %v, or is at another node",
		q.PathValue("group"), q.PathValue("consumer"), idleTimeout)
}

// use finds the consumer that the path names, and waits until its other request has ended, which it hastens if that is a poll. The
// caller calls done at the end.
func (q *request) use() (c *consumer, done func(), err error) {
	if c, err = q.find(); err != nil {
		return nil, nil, err
	}
	dequeue := c.poll.queue(q.Method)
	select {
	case c.busy <- struct{}{}:
	case <-q.Context().Done():
		dequeue()
		return nil, nil, q.Context().Err()
	}
	isEarly := dequeue()
	if c.closed {
		<-c.busy
		return nil, nil, q.noConsumer()
	}
	c.misroutedAt.Store(nil)
	done = func() {
		c.used = q.api.o.Clock.Now()
		<-c.busy
	}
	if err := c.receipts.acknowledge(q, isEarly); err != nil {
		done()
		return nil, nil, err
	}
	return c, done, nil
}

// useWith is use for a request with a body, which it decodes into v. It holds no memory while it waits for the consumer, whose other
// request may need that.
func (q *request) useWith(v any) (c *consumer, done func(), err error) {
	if err := q.call.BeforeBody(func() error { c, done, err = q.use(); return err }); err != nil {
		return nil, nil, err
	}
	c.transferring.Store(true)
	defer c.transferring.Store(false)
	if err := q.decode(v); err != nil {
		done()
		return nil, nil, err
	}
	return c, done, nil
}

// watch keeps a consumer in its group, and removes it when its client has disappeared.
func (a *API) watch(c *consumer) {
	due := a.o.Clock.Now().Add(touchInterval)
	a.o.Clock.AfterFunc(touchInterval, func() {
		if now := a.o.Clock.Now(); now.Sub(due) >= frozenAfter {
			c.misroutedAt.CompareAndSwap(nil, &now)
		}
		c.excludeIfStranded()
		select {
		case c.busy <- struct{}{}:
		default: // it has a request, which keeps it in its group while it waits for records
			if m := c.member(); m != nil && c.transferring.Load() {
				a.touch(c, m)
			}
			a.watch(c)
			return
		}
		defer func() { <-c.busy }()
		if c.closed {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), touchInterval)
		defer cancel()
		if a.o.Clock.Now().Sub(c.used) >= idleTimeout {
			a.consumers.remove(c)
			if err := c.evict(ctx); err != nil {
				a.o.Log.Info().Err(err).Str("group", c.id.group).Msg("a consumer without requests could not leave its group")
			}
			return
		}
		if m := c.member(); m != nil && c.isAbandoned(a.o.Clock.Now()) {
			m.excluded.Store(true)
			c.leave(m)
		} else if m != nil {
			a.touch(c, m)
		}
		a.watch(c)
	})
}

// touch keeps a consumer in its group.
func (*API) touch(c *consumer, m *membership) {
	ctx, cancel := context.WithTimeout(context.Background(), touchInterval)
	defer cancel()
	_ = m.Touch(ctx, c.acting()) // if it fails, the next request has the reason
	m.noteReadable()
}
