package streams

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
)

// Driver runs a topology in a unit test, without a cluster and without goroutines. Each topic has one partition, and each record is
// processed to the end and committed before the call returns. Its clock begins in 1970, and moves only with Advance. It is not safe for
// concurrent use. After an error, it does nothing more.
//
// Stream time is the same as in Run, also with watermarks, but no record waits for another input.
type Driver struct {
	env      *environment
	tasks    []*task
	decoders map[string]driverInput
	// looped are messages that steps have written to a topic that the topology reads.
	looped  []client.Message
	written map[string][]client.Message
	// stamped replaces looped for the repartition topics of a topology with watermarks, and marked is each task's last mark there.
	stamped map[string][]queued
	marked  map[*task]int64
	offsets map[string]int64
	// heard is when each task last had a record, or followed the clock.
	heard  map[*task]time.Time
	silent map[*task]bool
	err    error
}

type driverInput struct {
	task    *task
	decoder decoder
}

// NewDriver returns a Driver, or the mistakes of the topology. Of the options, those about failed records, silence and watermarks have
// an effect.
func NewDriver(t *Topology, opts ...Option) (*Driver, error) {
	parts, err := t.parts()
	c := configure(opts).adaptTo(t)
	if err := errors.Join(err, c.checkDeadLetters(t), c.checkWatermarks(parts)); err != nil {
		return nil, err
	}
	c.maxLead = 0 // its clock begins in 1970
	d := &Driver{decoders: map[string]driverInput{}, written: map[string][]client.Message{}, offsets: map[string]int64{},
		heard: map[*task]time.Time{}, silent: map[*task]bool{}, stamped: map[string][]queued{}, marked: map[*task]int64{}}
	discard := slog.New(slog.DiscardHandler)
	d.env = &environment{config: c, topology: t, log: discard, lossLog: discard, base: context.Background(), findDelays: assumeDelays,
		now: time.UnixMilli(0), send: d.capture, globals: map[int]Store{}, counts: map[Event]int64{}, warned: map[Event]bool{}}
	for _, spec := range t.stores {
		if spec.source == nil {
			d.env.globals[spec.index] = &memoryStore{}
		}
	}
	for _, p := range parts {
		task := newTask(d.env, p, 0, 1)
		d.tasks, d.marked[task] = append(d.tasks, task), -1
		for _, s := range p.sources {
			d.decoders[s.topic] = driverInput{task, s.newDecoder()}
		}
		for _, spec := range p.stores {
			task.states[spec.index], _ = openState(task, spec, &memoryStore{}) // an empty store in memory can't fail
		}
	}
	return d, nil
}

func (d *Driver) capture(_ context.Context, m client.Message, _ bool) (*client.Future, error) {
	var s stamp
	isInternal := slices.ContainsFunc(d.env.topology.sources, func(in *source) bool { return in.topic == m.Topic && in.feeder != nil })
	if isInternal {
		s, _ = new(input).admit(&m)
	}
	m.Offset = int64(len(d.written[m.Topic]))
	d.written[m.Topic] = append(d.written[m.Topic], m)
	if isInternal && d.env.watermarks {
		d.stamped[m.Topic] = append(d.stamped[m.Topic], queued{s, m})
	} else if d.reads(m.Topic) {
		d.looped = append(d.looped, m)
	}
	return nil, nil
}

func (d *Driver) global(topic string) *storeSpec {
	if n := slices.IndexFunc(d.env.topology.stores, func(s *storeSpec) bool { return s.topic == topic && s.source == nil }); n >= 0 {
		return d.env.topology.stores[n]
	}
	return nil
}

func (d *Driver) reads(topic string) bool {
	return d.decoders[topic].task != nil || d.global(topic) != nil
}

// Publish processes messages one after the other. One without a time gets that of the clock.
func (d *Driver) Publish(messages ...client.Message) error {
	for _, m := range messages {
		if !d.reads(m.Topic) {
			return fmt.Errorf("publishing to %s: the topology does not read that topic", m.Topic)
		}
		if m.Time.IsZero() {
			m.Time = d.env.now
		}
		d.looped = append(d.looped, m)
		d.drain()
	}
	return d.err
}

// Send is Publish for a key and a value with their event time.
func Send[K, V any](d *Driver, topic serde.Topic[K, V], key K, value V, at time.Time) error {
	m, err := topic.Encode(d.env.base, key, value)
	if err != nil {
		return err
	}
	m.Time = at
	return d.Publish(m)
}

// Advance moves the clock, which fires timers, and counts as silence.
func (d *Driver) Advance(by time.Duration) error {
	d.env.now = d.env.now.Add(by)
	for _, t := range d.tasks {
		if quiet := d.env.now.Sub(d.heard[t]); t.followsClock() && (d.silent[t] || quiet >= t.silence) {
			t.passTime(quiet)
			d.heard[t], d.silent[t] = d.env.now, true
		}
		t.unsettled = true
	}
	d.drain()
	return d.err
}

// Now returns the time of the clock.
func (d *Driver) Now() time.Time { return d.env.now }

func (d *Driver) drain() {
	for d.commit(); d.err == nil; d.commit() {
		if topic := d.nextStamped(); topic != "" {
			next := d.stamped[topic][0]
			d.stamped[topic] = d.stamped[topic][1:]
			d.process(topic, next.message, &next.stamp)
			continue
		}
		if len(d.looped) == 0 {
			return
		}
		m := d.looped[0]
		d.looped = d.looped[1:]
		if spec := d.global(m.Topic); spec != nil {
			aliases := aliasIndex{spec: spec}
			d.err = d.env.globals[spec.index].Write(aliases.appendChange(d.env.base, appendRow(nil, &m), &m))
		} else {
			d.process(m.Topic, m, nil)
		}
	}
}

// nextStamped returns the repartition topic whose first record or mark is next, or "". Earlier tasks go first, so that a later one has all
// that they send, and merges it as in Run.
func (d *Driver) nextStamped() (topic string) {
	var least []int64
	for _, in := range d.env.topology.sources {
		if len(d.stamped[in.topic]) == 0 {
			continue
		}
		earlier := map[*part]bool{}
		for _, feeders := range d.decoders[in.topic].task.part.feeders {
			for _, p := range feeders {
				earlier[p] = true
			}
		}
		rank := []int64{int64(len(earlier)), d.stamped[in.topic][0].watermark, 1}
		if in.isTable {
			rank[2] = 0
		}
		if least == nil || slices.Compare(rank, least) < 0 {
			topic, least = in.topic, rank
		}
	}
	return topic
}

// process takes a record or a mark. Without a stamp, it is one of an input.
func (d *Driver) process(topic string, m client.Message, s *stamp) {
	in := d.decoders[topic]
	isMark := s != nil && s.isMark
	if !isMark {
		m.Partition, m.Offset = 0, d.offsets[topic]
		d.offsets[topic]++
		if eventTime := in.decoder.load(in.task, &m); s == nil {
			// Whether an event time is plausible depends on the machine's clock, as in Run.
			s = new(in.task.stampOfRecord(eventTime, 0, slices.MaxFunc([]time.Time{d.env.now, time.Now()}, time.Time.Compare)))
		}
	}
	if d.env.watermarks && !in.task.reach(*s) {
		d.settle(in.task)
	}
	if isMark || d.err != nil {
		return
	}
	in.task.process(&m, in.decoder)
	d.env.count(EventProcessed, topic, 1)
	d.heard[in.task], d.silent[in.task] = d.env.now, false
}

func (d *Driver) settle(t *task) {
	for t.unsettled && t.err == nil && d.err == nil {
		t.settle()
	}
	if d.err == nil {
		d.err = t.err
	}
}

func (d *Driver) commit() {
	for _, t := range d.tasks {
		d.settle(t)
		if t.watermarks && t.streamTime > d.marked[t] {
			d.marked[t] = t.streamTime
			for _, to := range t.part.targets() {
				d.stamped[to.topic] = append(d.stamped[to.topic], queued{stamp: stamp{watermark: t.streamTime, isMark: true}})
			}
		}
		for _, spec := range t.part.stores {
			if s := t.states[spec.index]; d.err == nil {
				d.err = s.apply(s.changes())
			}
		}
	}
}

// Messages returns all that the topology has written to a topic.
func (d *Driver) Messages(topic string) []client.Message { return slices.Clone(d.written[topic]) }

// Output is Messages with decoded keys and values. For a topic with tombstones, use serde.Nullable.
func Output[K, V any](d *Driver, topic serde.Topic[K, V]) (records []Record[K, V], failed error) {
	if !slices.Contains(d.env.topology.outputs, topic.Name) && topic.Name != d.env.deadLetters && d.written[topic.Name] == nil {
		return nil, fmt.Errorf("reading %s: the topology does not write to that topic", topic.Name)
	}
	for _, m := range d.written[topic.Name] {
		decoder := topic
		if m.Key == nil {
			decoder.Key = nil
		}
		key, value, err := decoder.Decode(d.env.base, m)
		records, failed = append(records, Record[K, V]{key, value, m.Time, m.Headers}), errors.Join(failed, err)
	}
	return records, failed
}

// Counts returns what the topology has counted, as Status does.
func (d *Driver) Counts() map[Event]int64 { return maps.Clone(d.env.counts) }

func (d *Driver) view(spec *storeSpec, read func(servedStores) error) error {
	served := servedStores{partitions: 1, stores: map[int32]Store{}}
	if spec.index >= len(d.env.topology.stores) || d.env.topology.stores[spec.index] != spec {
		return read(served)
	}
	served.stores[0] = d.env.globals[spec.index]
	for _, t := range d.tasks {
		if s := t.states[spec.index]; s != nil {
			served.stores[0] = s.store
		}
	}
	return read(served)
}
