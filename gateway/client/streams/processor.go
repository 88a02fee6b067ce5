package streams

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
)

// Processor is a step with a store of values S, and timers. It emits values W. What it has stored, scheduled or emitted before it fails
// counts, unless the failure stops the application.
type Processor[K, V, S, W any] struct {
	// State is the Serde of the store. It may be nil if the processor stores nothing.
	State serde.Serde[S]
	// OnRecord gets each record that has a key.
	OnRecord func(ctx context.Context, p *Context[K, S, W], r Record[K, V]) error
	// OnTimer gets each timer once, in the order of their times. It may be nil if none is set.
	OnTimer func(ctx context.Context, p *Context[K, S, W], timer Timer[K]) error
}

// Timer is a moment at which a Processor is called for a key. Timers are part of its state. Setting an equal one again has no effect.
type Timer[K any] struct {
	Key K
	At  time.Time
	// WallClock has it fire when the machine's clock reaches At. Otherwise the task's stream time must.
	WallClock bool
}

// Context is what a Processor can do. It is valid only during the call. The store is that of the task's partition.
type Context[K, S, W any] struct {
	task   *task
	stored *keyValues[K, S]
	out    *receivers[K, W]
	timers bool
}

// Process runs a Processor. It may emit any key, so a step with state needs Repartition after it.
func Process[K, V, S, W any](s Stream[K, V], name string, p Processor[K, V, S, W]) Stream[K, W] {
	s.needPartitioned(name, false)
	if p.OnRecord == nil {
		s.topology.reject("the Processor of step %s needs OnRecord", name)
	}
	stored := newKeyValues(s.topology.addStore(name, processorKind, s.source), s.keys, p.State)
	out := derive[W](s, "processor "+name, nil)
	out.moved = true
	stored.spec.hold, stored.spec.isEmpty = s.hold, p.State == nil && p.OnTimer == nil
	s.topology.noteKeyedStep(out.node, stored.spec, p.OnTimer != nil)
	contextOf := func(t *task) *Context[K, S, W] { return &Context[K, S, W]{t, stored, out.next, p.OnTimer != nil} }
	s.each(func(t *task, r record[K, V]) {
		if _, ok := stateKey(t, &stored.keys, &r); ok {
			t.try(name, func() error { return p.OnRecord(t.ctx, contextOf(t), r.public()) })
		}
	})
	fire := func(t *task, s *state, i index, upTo int64) {
		s.sweep(i, upTo, func(at int64, encoded string, _ []byte) {
			if key, ok := stored.keys.decode(t, []byte(encoded)); ok {
				t.try(name, func() error {
					return p.OnTimer(t.ctx, contextOf(t), Timer[K]{key, time.UnixMilli(at), i == secondIndex})
				})
			}
		})
	}
	if p.OnTimer != nil {
		stored.spec.settle = func(t *task, s *state) {
			fire(t, s, byEventTime, t.timeOf(s.spec))
			fire(t, s, secondIndex, t.now.UnixMilli())
			t.unsettled = t.unsettled || isDue(s.first[byEventTime], t.timeOf(s.spec)) // if a timer of the clock has set one
		}
	}
	return out
}

func (c *Context[K, S, W]) state() *state { return c.task.states[c.stored.spec.index] }

func (c *Context[K, S, W]) encodeKey(key K) (string, error) {
	encoded, err := c.stored.keys.serde.Encode(c.task.ctx, c.stored.keys.field, key)
	if err == nil && encoded == nil {
		return "", errors.New("a key of the state can't be null")
	}
	c.task.checkAlias(c.stored.spec.name, encoded, false)
	return string(encoded), serdeError("encoding a key of the state", err)
}

func (c *Context[K, S, W]) entry(key K) (string, error) {
	if c.stored.values.serde == nil {
		return "", unavailable{errors.New("the Processor has no store: set State")}
	}
	encoded, err := c.encodeKey(key)
	return tagData + encoded, err
}

// Get returns the value of a key in the store.
func (c *Context[K, S, W]) Get(key K) (value S, found bool, err error) {
	entry, err := c.entry(key)
	if err != nil {
		return value, false, err
	}
	value, _, found = c.stored.load(c.task, entry)
	return value, found, c.task.err
}

// Put stores a value. A null value deletes the key.
func (c *Context[K, S, W]) Put(key K, value S) error {
	entry, err := c.entry(key)
	if err != nil {
		return err
	}
	data, err := c.stored.values.serde.Encode(c.task.ctx, c.stored.values.field, value)
	if err != nil {
		return serdeError("encoding a value of the state", err)
	}
	if data != nil {
		data = timed(max(c.task.streamTime, 0), data)
	}
	c.state().put(entry, data)
	return nil
}

// Delete deletes a key from the store.
func (c *Context[K, S, W]) Delete(key K) error {
	entry, err := c.entry(key)
	if err == nil {
		c.state().put(entry, nil)
	}
	return err
}

// SetTimer schedules a timer. One that is due fires after the current call, and before the next record.
func (c *Context[K, S, W]) SetTimer(timer Timer[K]) error { return c.putTimer(timer, present) }

// CancelTimer removes a timer, if it is set.
func (c *Context[K, S, W]) CancelTimer(timer Timer[K]) error { return c.putTimer(timer, nil) }

func (c *Context[K, S, W]) putTimer(timer Timer[K], value []byte) error {
	if !c.timers {
		return unavailable{errors.New("the Processor has no timers: set OnTimer")}
	}
	key, err := c.encodeKey(timer.Key)
	if err = errors.Join(err, checkTime(timer.At.UnixMilli())); err != nil {
		return fmt.Errorf("setting a timer: %w", err)
	}
	i := byEventTime
	if timer.WallClock {
		i = secondIndex
	}
	c.state().putIndexed(i, i.key(timer.At.UnixMilli(), key), value)
	return nil
}

// Emit passes a record to the next steps. Without a time, it gets the task's stream time.
func (c *Context[K, S, W]) Emit(r Record[K, W]) error {
	at := c.StreamTime().UnixMilli()
	if !r.Time.IsZero() {
		at = r.Time.UnixMilli()
	}
	if err := checkTime(at); err != nil {
		return err
	}
	c.out.send(c.task, record[K, W]{key: r.Key, value: r.Value, time: at, headers: r.Headers, noKey: nullTest[K]()(r.Key)})
	return c.task.err
}

// StreamTime returns the latest event time of the task's input records that have reached a step with state, or the watermark.
func (c *Context[K, S, W]) StreamTime() time.Time {
	return time.UnixMilli(max(c.task.timeOf(c.stored.spec), 0))
}

// Now returns the time of the machine, or that of a Driver.
func (c *Context[K, S, W]) Now() time.Time { return c.task.now }
