package streams

import (
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// input is a partition that a task reads.
type input struct {
	client.TopicPartition
	topicID clientinternal.TopicID
	source  *source
	decoder decoder
	// queue is the rest of buffer, which is reused when all its records are processed.
	queue, buffer []client.Message
	// loaded is set if the first message is in the decoder, with this event time.
	loaded bool
	time   int64
	// next is the offset after the queue, and end that up to which the partition can be read, or -1.
	next, end int64
	// highWatermark is after end while a transaction is open.
	highWatermark int64
	// sent is the last record that this instance has written to the partition since its last commit, and written the offset after those
	// that it has committed. horizon is the earliest event time that it may still write there (upstream.go).
	sent             *client.Future
	written, horizon int64
	// answered is when its leader last responded, and drained when a record was last taken from the queue.
	answered, drained time.Time
	committed         int64
	processed         int64 // records since the last commit
	// hasOffset is set once its position is one that the log has had, so that any later start of the log is a loss. gapEnd is such a
	// start, before which it has stopped (gaps.go), or 0.
	hasOffset bool
	gapEnd    int64
	// description is the constant part of its offset's metadata (progress.go).
	description string
	// accumulators ends its records in the topic of state offsets, and stateOffset is the last of those (rewind.go).
	accumulators, stateOffset string

	// seen is when the task learned of the records before the offset seenEnd.
	seen, seenEnd int64
	// channels replace queue for a repartition topic with watermarks, and chosen is the one that is next (channels.go).
	channels  []*channel
	chosen    *channel
	sinceSeek int // bytes
	// done has for each sender the offset after its last record that a task with watermarks has processed.
	done map[int]int64
	// leadsAt is the offset of the record from which done has yet to be read, or -1 (done.go).
	leadsAt int64
}

// recordsPerTake is how many records an input holds as Messages. The reader keeps the others in less memory.
const recordsPerTake = 128

// position returns the offset to commit.
func (in *input) position() int64 {
	if in.channels != nil {
		return in.lastChannel().position()
	}
	if len(in.queue) > 0 {
		return in.queue[0].Offset
	}
	return in.next
}

// nextOffset returns the offset of the record that is processed next.
func (in *input) nextOffset() int64 {
	if in.chosen != nil {
		return in.chosen.position()
	}
	return in.position()
}

// fill reports whether the input has a record.
func (in *input) fill(t *ownedTask, reader clientinternal.PartitionReader) bool {
	if len(in.queue) == 0 {
		in.queue = in.take(t, reader)
		if in.source.feeder != nil {
			in.queue = in.recordsOf(in.queue)
		}
	}
	if len(in.queue) > 0 && !in.loaded {
		t.watchdog.begin(t.task, &in.queue[0])
		in.time, in.loaded = in.decoder.load(t.task, &in.queue[0]), true
	}
	return in.loaded
}

// take returns the next messages, which are valid until it is called again.
func (in *input) take(t *ownedTask, reader clientinternal.PartitionReader) []client.Message {
	if in.gapEnd > 0 {
		return nil
	}
	clear(in.buffer)
	got, err := reader.TakeInto(in.TopicPartition, in.buffer, recordsPerTake)
	if err != nil {
		t.stop(sendError{err})
		return nil
	}
	if got.Reset && in.hasOffset && !in.acceptReset(t, got) {
		return nil
	}
	if !in.hasOffset && !got.At.IsZero() {
		in.hasOffset, t.changed = true, true
	}
	if got.Next > in.seenEnd {
		in.seen, in.seenEnd = t.now.UnixMilli(), got.End
	}
	in.buffer, in.next, in.end, in.answered, in.highWatermark = got.Messages, got.Next, got.End, got.At, got.HighWatermark
	return got.Messages
}

// acceptReset stops the input if its next records were deleted. It continues if the log has lost its end, since reading from the start
// skips nothing.
func (in *input) acceptReset(t *ownedTask, got clientinternal.Fetched) bool {
	start := got.Next
	if len(got.Messages) > 0 {
		start = got.Messages[0].Offset
	}
	switch {
	case start > in.next:
		in.gapEnd, in.end, t.metGap = start, -1, true
		return false
	case start < in.next:
		clear(in.done)
		t.lossLog.Warn("an input ends before the next offset, and is read from its start", "partition", in.TopicPartition, "next", in.next,
			"start", start)
	}
	return true
}

// isBehind reports whether records are on their way to the queue.
func (in *input) isBehind() bool {
	return in.end < 0 || in.next < max(in.end, in.written) || in.sent != nil
}

// isExhausted reports whether the partition is known to have no more records, not even in an open transaction or behind one.
func (in *input) isExhausted(now time.Time) bool {
	return len(in.queue) == 0 && !in.isBehind() && in.next >= in.highWatermark && now.Sub(in.answered) <= unansweredAfter
}

// process leaves the record where it is if the task has to settle first.
func (in *input) process(t *ownedTask) {
	if t.watermarks {
		if next, _ := (lane{in, in.chosen}).first(t); !t.reach(next) {
			return
		}
	}
	if in.channels != nil {
		in.processChosen(t)
		return
	}
	t.process(&in.queue[0], in.decoder)
	in.queue, in.loaded, in.drained = in.queue[1:], false, t.now
	in.processed++
	t.heard, t.silent = t.now, false
}

// nextInput returns the input whose first record is the earliest. It returns nil if an input without records has to be waited for.
func (t *ownedTask) nextInput(reader clientinternal.PartitionReader) (earliest *input) {
	if t.watermarks {
		return t.nextInOrder(reader)
	}
	complete, horizon := true, int64(noHorizon)
	for _, in := range t.inputs {
		switch {
		case in.fill(t, reader):
			if earliest == nil || in.time < earliest.time || in.time == earliest.time && in.source.isTable && !earliest.source.isTable {
				earliest = in
			}
		case in.isBehind() || t.err != nil:
			return nil
		default:
			complete, horizon = false, min(horizon, in.horizon)
		}
	}
	switch {
	case complete || earliest == nil:
		t.idleSince = time.Time{}
	case t.idleSince.IsZero():
		t.idleSince = t.now
	}
	if earliest == nil || earliest.time >= horizon || !complete && t.now.Sub(t.idleSince) < t.maxIdle {
		return nil
	}
	return earliest
}

// followsClock reports whether the task has CloseAfterSilence. With watermarks, one behind a repartition topic follows its senders instead.
func (t *task) followsClock() bool {
	return t.silence > 0 && (!t.watermarks || len(t.part.feeders) == 0)
}

// followClock implements CloseAfterSilence.
func (t *ownedTask) followClock() {
	if !t.followsClock() {
		return
	}
	if slices.ContainsFunc(t.inputs, func(in *input) bool { return !in.isExhausted(t.now) }) {
		t.heard, t.silent = t.now, false
	}
	if quiet := t.now.Sub(t.heard); t.silent || quiet >= t.silence {
		passed := quiet.Truncate(time.Millisecond)
		t.passTime(passed)
		t.heard, t.silent = t.heard.Add(passed), true
	}
}

// unansweredAfter tells a partition that is silent from one that can't be reached.
const unansweredAfter = 2 * time.Second
