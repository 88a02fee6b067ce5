package streams

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// environment is what the tasks of an instance or a Driver share.
type environment struct {
	config
	topology *Topology
	// log is silent by default. lossLog is for whatever is left out, stuck or repeated.
	log, lossLog *slog.Logger
	hooks        client.Hooks
	// base is the context of Run. It also ends when a step hangs.
	base context.Context
	now  time.Time
	send func(_ context.Context, _ client.Message, wantsFuture bool) (*client.Future, error)
	// findDelays tells what an output does with due times.
	findDelays func(topic string) (delaySupport, error)
	// globals are the stores of global tables, by storeSpec.index.
	globals map[int]Store
	counts  map[Event]int64
	warned  map[Event]bool
	// isOverdue reports whether a sweep has to pause for a commit. It may be nil.
	isOverdue func() bool
	overrun   *overrun
	watchdog  watchdog
	// suspicion is nil for a Driver. metGap is set once an input has stopped at deleted records.
	suspicion *suspicion
	metGap    bool
}

// task runs a part of the topology for one partition number.
type task struct {
	*environment
	part                  *part
	partition, partitions int32
	// states are those of the part, at their storeSpec.index.
	states []*state
	// streamTime follows the input records that reach a step with state, so one that is filtered out does not count. inputTime is the
	// time of the current one, or -1.
	streamTime, inputTime int64
	// timestamp is that of the last input record.
	timestamp int64
	// silentTime is how far passTime has moved stream time. Steps follow it one by one, after those before them have settled.
	silentTime int64
	// With watermarks, goal is what stream time is on its way to, and seen is for stamps (watermark.go).
	goal, seen int64

	// ctx is for handlers, and current the message that causes what happens now, if any.
	ctx     context.Context
	current *client.Message
	// err stops the task. Steps check it instead of returning errors, and nothing is committed once it is set.
	err error
	// budget is how many more entries may be swept before the instance does something else. unsettled is set if that was too little.
	budget    int
	unsettled bool
	// changed is set if there is anything to commit.
	changed bool
	// hasMisplaced is set once it has met a key for which murmur2 chooses another partition.
	hasMisplaced bool
	// aliased has the stores in which some keys have an alias, by step (aliases.go).
	aliased map[string]*aliasedStore
}

func newTask(e *environment, p *part, partition, partitions int32) *task {
	return &task{environment: e, part: p, partition: partition, partitions: partitions, states: make([]*state, len(e.topology.stores)),
		streamTime: -1, inputTime: -1, silentTime: -1, goal: -1, ctx: e.base, unsettled: true, aliased: map[string]*aliasedStore{}}
}

// process passes a message that is loaded into a decoder through the steps.
func (t *task) process(m *client.Message, d decoder) {
	t.watchdog.begin(t, m)
	var after func(error)
	if t.hooks.Receive != nil {
		m = new(*m) // the hook may keep it, and its input reuses the memory
		t.ctx, after = t.hooks.Receive(t.base, m)
	}
	t.current, t.timestamp, t.changed = m, m.Time.UnixMilli(), true
	d.deliver(t)
	t.ctx, t.current = t.base, nil
	if after != nil {
		after(t.err)
	}
	t.settle()
}

// sweepBudget keeps transactions short when many windows close at once.
const sweepBudget = 1000

// settle closes windows and fires timers. No record may be processed while the task is unsettled.
func (t *task) settle() {
	t.budget, t.unsettled = sweepBudget, false
	t.settleSteps()
	for t.streamTime < t.goal && !t.unsettled && t.err == nil {
		t.streamTime = min(t.goal, t.nextDue())
		t.settleSteps()
	}
}

func (t *task) settleSteps() {
	for _, spec := range t.part.stores {
		if spec.settle == nil || t.err != nil || t.unsettled {
			continue
		}
		if spec.followsTime {
			t.states[spec.index].advance(t.silentTime - spec.delay)
		}
		spec.settle(t, t.states[spec.index])
	}
}

// settleNow settles a step in the middle of a record, whatever the budget. The record is not to blame for failures in that.
func (t *task) settleNow(s *state, settle func(*task, *state)) {
	budget, current := t.budget, t.current
	t.budget, t.current = math.MaxInt, nil
	settle(t, s)
	if t.budget < math.MaxInt && current != nil && t.isOverdue != nil && t.isOverdue() {
		*t.overrun = overrun{client.TopicPartition{Topic: current.Topic, Partition: current.Partition}, current.Offset, s.spec, s.clocks[0]}
	}
	t.budget, t.current = budget, current
}

// overrun is the last record in the middle of which a step has settled beyond the time for a commit, with the step's stream time. If its
// transaction times out, the next session settles the step ahead of the record, in as many transactions as that takes.
type overrun struct {
	input  client.TopicPartition
	offset int64
	step   *storeSpec
	time   int64
}

// spend counts an entry that was swept. In the middle of a record, no commit is possible.
func (t *task) spend() {
	t.budget--
	if t.budget < sweepBudget && t.isOverdue != nil && t.isOverdue() {
		t.budget = 0
	}
}

// passTime advances stream time without a record.
func (t *task) passTime(d time.Duration) {
	if t.streamTime < 0 {
		return
	}
	if t.watermarks {
		t.goal, t.seen, t.unsettled = min(max(t.goal, t.streamTime)+d.Milliseconds(), lastTime), t.now.UnixMilli(), true
		return
	}
	t.streamTime = min(t.streamTime+d.Milliseconds(), lastTime)
	t.silentTime, t.unsettled = t.streamTime, true
}

func (t *task) stop(err error) {
	if t.err == nil {
		t.err = err
	}
}

// sendError is an error of the cluster, as opposed to one of a step. Another session may get past it.
type sendError struct{ error }

func (e sendError) Unwrap() error { return e.error }

func (t *task) publish(m client.Message, wantsFuture bool) *client.Future {
	if t.err != nil {
		return nil
	}
	t.changed = true
	f, err := t.send(t.ctx, m, wantsFuture)
	if err != nil {
		t.stop(sendError{err})
	}
	return f
}

func (e *environment) count(name, step string, n int64) { e.counts[Event{name, step}] += n }

// drop counts a record that a step leaves out. The first one of each kind is logged.
func (t *task) drop(name, step, text string) {
	t.count(name, step, 1)
	if t.isFirst(Event{name, step}) {
		t.lossLog.Warn(text+"; further ones are only counted", "step", step, "record", t.origin())
	}
}

func (e *environment) isFirst(event Event) bool {
	if e.warned[event] {
		return false
	}
	e.warned[event] = true
	return true
}

func (t *task) origin() string {
	if t.current == nil {
		return "a timer or a closed window"
	}
	return fmt.Sprintf("offset %d of %s[%d]", t.current.Offset, t.current.Topic, t.current.Partition)
}

// try calls a function of the application, and reports whether the step is to go on with the record.
func (t *task) try(step string, f func() error) bool {
	if err := protect(f); err != nil {
		t.fail(step, err)
		return false
	}
	return t.err == nil
}

func protect(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return f()
}

// fail deals with a record on which a step has failed, as the application has chosen.
func (t *task) fail(step string, err error) {
	if t.err != nil {
		return
	}
	if !t.skipFailed || t.base.Err() != nil || errors.As(err, &unavailable{}) {
		t.stop(fmt.Errorf("processing %s in step %s: %w", t.origin(), step, err))
		return
	}
	t.count(EventFailed, step, 1)
	t.lossLog.Warn("a step has failed, and skips the record", "step", step, "record", t.origin(), "error", shorten(err.Error()))
	if t.deadLetters != "" {
		t.publish(t.deadLetter(step, err), false)
	}
}

// shorten bounds the text of an error, which may quote a whole record.
func shorten(text string) string { return text[:min(len(text), 2000)] }

// deadLetter returns the input message with the headers that Kafka Streams adds (KIP-1034).
func (t *task) deadLetter(step string, err error) client.Message {
	const prefix = "__streams.errors."
	m := client.Message{Topic: t.deadLetters, Time: t.now}
	add := func(key, value string) {
		m.Headers = append(m.Headers, client.Header{Key: prefix + key, Value: []byte(shorten(value))})
	}
	if from := t.current; from != nil {
		m.Key, m.Value, m.Headers = from.Key, from.Value, slices.DeleteFunc(slices.Clone(from.Headers), isRequest)
		add("topic", from.Topic)
		add("partition", strconv.Itoa(int(from.Partition)))
		add("offset", strconv.FormatInt(from.Offset, 10))
		add("timestamp", strconv.FormatInt(from.Time.UnixMilli(), 10))
	}
	add("step", step)
	add("message", err.Error())
	return m
}

// rejectsTime fails the current record if it is so far ahead of the clock that it would make all later ones late, for good. Steps call it
// before they advance stream time, so a record that is filtered out earlier does not fail.
func (t *task) rejectsTime(step string) bool {
	present := t.now.UnixMilli()
	if t.trustsTimestamps {
		present = max(present, t.timestamp)
	}
	if !t.topology.closesByTime || t.maxLead == 0 || t.inputTime-present <= t.maxLead.Milliseconds() {
		return false
	}
	t.fail(step, fmt.Errorf("invalid event time: got %s, want one that is at most %s ahead of the clock, since it would close all windows "+
		"before it: filter such records out, correct their times with FromAt, or allow them with MaxLead",
		time.UnixMilli(t.inputTime).UTC().Format(time.RFC3339), t.maxLead))
	return true
}

// stateKey returns the encoded key of a record for a step that goes by keys. It drops records without one.
func stateKey[K, V any](t *task, keys *codec[K], r *record[K, V]) ([]byte, bool) {
	if t.rejectsTime(keys.step) {
		return nil, false
	}
	t.streamTime = max(t.streamTime, t.inputTime)
	if t.dropsNullKey(keys.step, r.noKey) {
		return nil, false
	}
	key, ok := keys.encode(t, r.key)
	if ok {
		t.checkPlace(keys.step, key)
		t.checkAlias(keys.step, key, true)
	}
	return key, ok && t.err == nil
}
