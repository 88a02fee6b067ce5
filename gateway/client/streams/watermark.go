package streams

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// With watermarks, a task's stream time is its watermark. Each record that it repartitions has a stamp with that, and a commit
// adds a mark, which is a stamp without a record, to all partitions. The next task orders by stamps (merge.go).
//
// When marks are sent depends on timing, so they must not affect results. Stream time therefore advances before a record is processed,
// and stops at each time at which anything is due: a result has the same stamp whether a mark or a record has caused it.

// stampHeader has "SENDER WATERMARK SEEN" in a record, and "SENDER WATERMARK SEEN IDLE" in a mark. This is a stored format.
const stampHeader = "__streams.watermark"

// maxSenders bounds the memory that a corrupt stamp can cost. No topic has as many partitions.
const maxSenders = 1 << 20

// marksPerSecond limits the marks of all tasks of a part, since each sends one to every partition.
const marksPerSecond = 50_000

type stamp struct {
	// sender is the partition of the task, or noSender.
	sender    int
	watermark int64
	// seen is when the application first knew of the input record behind this one, and idleAt when the sender was last known to be idle,
	// both by the clock. Idleness counts only for what was seen earlier, so it does not outlast a stop or a crash.
	seen, idleAt int64
	isMark       bool
}

// noSender stands for instances without watermarks.
const noSender = -1

func (s stamp) header() client.Header {
	value := strconv.AppendInt(make([]byte, 0, 48), int64(s.sender), 10)
	value = strconv.AppendInt(append(value, ' '), s.watermark, 10)
	value = strconv.AppendInt(append(value, ' '), s.seen, 10)
	if s.isMark {
		value = strconv.AppendInt(append(value, ' '), s.idleAt, 10)
	}
	return client.Header{Key: stampHeader, Value: value}
}

func isStamp(h client.Header) bool { return h.Key == stampHeader }

// stampOf takes a message with an invalid stamp for a record without one.
func stampOf(m *client.Message) stamp {
	none := stamp{sender: noSender, watermark: -1}
	value, found := m.Header(stampHeader)
	if !found {
		return none
	}
	numbers := make([]int64, 0, 4)
	for field := range bytes.FieldsSeq(value) {
		n, err := strconv.ParseInt(string(field), 10, 64)
		if err != nil || n > lastTime {
			return none
		}
		numbers = append(numbers, n)
	}
	if len(numbers) < 3 || numbers[0] < 0 || numbers[0] >= maxSenders {
		return none
	}
	s := stamp{sender: int(numbers[0]), watermark: numbers[1], seen: numbers[2], isMark: len(numbers) > 3}
	if s.isMark {
		s.idleAt = numbers[3]
	}
	return s
}

// withoutStamp does not change the headers, which other steps share.
func withoutStamp(headers []client.Header) []client.Header {
	switch {
	case !slices.ContainsFunc(headers, isStamp):
		return headers
	case len(headers) == 1:
		return nil
	}
	return slices.DeleteFunc(slices.Clone(headers), isStamp)
}

func (t *task) stamp() stamp {
	return stamp{sender: int(t.partition), watermark: t.streamTime, seen: t.seen}
}

// stamped returns the headers for a repartition topic. An input can't bring a stamp of its own.
func (t *task) stamped(headers []client.Header) []client.Header {
	headers = withoutStamp(headers)
	if !t.watermarks {
		return headers
	}
	t.streamTime = max(t.streamTime, t.inputTime)
	if ahead := time.UnixMilli(t.streamTime).Sub(t.now); ahead > plausibleLead && t.isFirst(Event{Name: "ahead"}) {
		t.lossLog.Warn("a watermark is ahead of the clock, so the records of its partition wait until the others catch up or are idle: "+
			"filter out records with wrong times, or correct them with FromAt", "ahead", ahead, "record", t.origin())
	}
	return append(slices.Clip(headers), t.stamp().header())
}

// sendMarks tells all later tasks of a new watermark, and repeats that the task is idle.
func (s *session) sendMarks(t *ownedTask) {
	if !s.watermarks || t.phase != running || !t.part.repartitions {
		return
	}
	mark := t.stamp()
	mark.isMark, mark.idleAt = true, max(t.mark.idleAt, t.idleAt())
	if mark.watermark == t.mark.watermark && mark.idleAt-t.mark.idleAt <= s.idleTimeout.Milliseconds()/2 {
		return
	}
	targets, marks := t.part.targets(), 0
	for _, to := range targets {
		marks += int(t.partitions) * len(s.topics[to.topic].Partitions)
	}
	if s.now.Sub(t.marked) < time.Duration(marks)*time.Second/marksPerSecond {
		return
	}
	t.mark, t.marked = mark, s.now
	for _, to := range targets {
		for partition := range int32(len(s.topics[to.topic].Partitions)) {
			t.publish(client.Message{Topic: to.topic, Partition: partition, Time: s.now, Headers: []client.Header{mark.header()}}, false)
		}
	}
}

// idleAt returns a time at which all inputs before the task were idle, and it has passed on their records, or 0.
func (t *ownedTask) idleAt() int64 {
	at := int64(lastTime)
	for _, in := range t.inputs {
		switch {
		case t.unsettled, in.channels == nil && !in.isIdle(t):
			return 0
		case in.channels == nil:
			at = min(at, in.answered.UnixMilli())
		}
		for _, c := range in.channels {
			if c.isAwaited {
				at = min(at, c.idleAt)
			}
			if len(c.queue) > 0 {
				at = min(at, c.queue[0].seen)
			}
		}
	}
	return at
}

// nextDue returns the next watermark at which a step of a settled task may have a result.
func (t *task) nextDue() int64 {
	due := int64(lastTime)
	for _, spec := range t.part.stores {
		if first := t.states[spec.index].first[spec.dueIndex]; spec.settle != nil && len(first) > 1 {
			due = min(due, numberAt(first, 1)+spec.dueAfter+spec.hold)
		}
	}
	return max(due, t.streamTime+1)
}

// timeOf returns the task's stream time as it counts for a step.
func (t *task) timeOf(spec *storeSpec) int64 {
	if t.watermarks {
		return t.streamTime - spec.hold
	}
	return t.streamTime
}

// advance moves a step's stream time to an event time or, with watermarks, to the task's, and returns it.
func (s *state) advance(eventTime int64) int64 {
	if s.task.watermarks {
		eventTime = s.task.timeOf(s.spec)
	}
	return s.observe(0, eventTime)
}

// plausibleLead is how far a record may be ahead of both the clock and the watermark, and still advance that if it is filtered out.
const plausibleLead = time.Minute

// stampOfRecord returns the stamp of a record of an input. A watermark of -1 waits for nothing.
func (t *task) stampOfRecord(eventTime, seen int64, clock time.Time) stamp {
	if eventTime > max(clock.UnixMilli(), t.streamTime)+plausibleLead.Milliseconds() {
		eventTime = -1
	}
	return stamp{watermark: eventTime, seen: seen}
}

// reach advances the watermark to a stamp, and reports whether all that is due by then is done.
func (t *task) reach(s stamp) bool {
	t.seen, t.goal = max(t.seen, s.seen), max(t.goal, s.watermark)
	if t.goal > t.streamTime {
		t.settle()
	}
	return !t.unsettled && t.err == nil
}

// senders returns how many tasks write a repartition topic.
func (s *session) senders(p *part, in *source) int { return int(s.partitions[p.feeders[in][0]]) }

func (c *config) checkWatermarks(parts []*part) error {
	for _, p := range parts {
		for _, in := range p.sources {
			if c.watermarks && in.feeder != nil && p.feeders[in] == nil {
				return fmt.Errorf("%w: the result of step %s is joined or merged with its own input, so its watermark would wait for "+
					"itself: call Repartition on that side, too", client.ErrOption, in.step)
			}
		}
	}
	return nil
}
