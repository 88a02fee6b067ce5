package streams

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/clientinternal"
)

// With watermarks, a task merges its inputs and their channels in an order that timing has no part in: by stamp or event time, then by
// input, then by sender. So it waits for each one that is empty, unless that is idle.

// lane is a channel, or an input that has none.
type lane struct {
	in      *input
	channel *channel
}

// first returns the stamp of the lane's next record or mark. A watermark of -1 waits for nothing.
func (l lane) first(t *ownedTask) (_ stamp, found bool) {
	switch {
	case l.channel == nil:
		return t.stampOfRecord(l.in.time, l.in.seen, t.now), l.in.loaded
	case len(l.channel.queue) == 0:
		return stamp{}, false
	}
	return l.channel.queue[0].stamp, true
}

// mayPrecede reports whether the lane is empty, and may yet get something that is before a stamp.
func (l lane) mayPrecede(t *ownedTask, s stamp, winsTies bool) bool {
	c := l.channel
	if c == nil {
		return !l.in.loaded && !l.in.isIdle(t)
	}
	return c.isAwaited && len(c.queue) == 0 && c.idleAt <= s.seen && (c.watermark < s.watermark || c.watermark == s.watermark && winsTies)
}

func (l lane) String() string {
	if l.channel == nil {
		return fmt.Sprintf("a record in %v, or its idle timeout", l.in.TopicPartition)
	}
	return fmt.Sprintf("the watermark of the task for %s[%d]", l.in.source.feeder.topic, slices.Index(l.in.channels, l.channel))
}

func (in *input) isIdle(t *ownedTask) bool {
	return in.isExhausted(t.now) && t.now.Sub(in.drained) >= t.idleTimeout
}

// openLanes puts tables first, which win ties.
func (s *session) openLanes(t *ownedTask) {
	var tables, others []lane
	for _, in := range t.inputs {
		lanes := &others
		if in.source.isTable {
			lanes = &tables
		}
		if in.source.feeder == nil {
			*lanes = append(*lanes, lane{in: in})
			continue
		}
		in.openChannels(s.senders(t.part, in.source))
		for _, c := range in.channels {
			*lanes = append(*lanes, lane{in, c})
		}
	}
	t.lanes, t.seen, t.mark.watermark = append(tables, others...), s.now.UnixMilli(), -1
}

// takesPerTurn ends a long search for a channel's next record. The reader signals that it has more.
const takesPerTurn = 64

// nextInOrder is nextInput with watermarks.
func (t *ownedTask) nextInOrder(reader clientinternal.PartitionReader) *input {
	for _, in := range t.inputs {
		if in.channels == nil {
			in.fill(t, reader)
		}
	}
	for takes := 0; takes < takesPerTurn && t.err == nil; takes++ {
		var next lane
		next, t.blocker = t.chooseLane()
		if t.blocker.in == nil || t.blockedSince.IsZero() {
			t.blockedSince = t.now
		}
		switch blocker := t.blocker; {
		case next.in == nil:
			if !t.receiveAny(reader) {
				return nil
			}
		case blocker.in == nil:
			if next.channel != nil {
				next.in.chosen, next.in.time = next.channel, next.channel.queue[0].watermark
			}
			return next.in
		case blocker.channel == nil || !blocker.in.receive(t, reader, blocker.channel):
			return nil
		}
	}
	return nil
}

// chooseLane returns the lane with the earliest stamp, and one that it has to wait for. Each may be zero.
func (t *ownedTask) chooseLane() (next, blocker lane) {
	var earliest stamp
	at := 0
	for n, l := range t.lanes {
		if s, found := l.first(t); found && (next.in == nil || s.watermark < earliest.watermark) {
			next, earliest, at = l, s, n
		}
	}
	if next.in == nil || earliest.watermark < 0 {
		return next, lane{}
	}
	for n, l := range t.lanes {
		if l.mayPrecede(t, earliest, n < at) {
			return next, l
		}
	}
	return next, lane{}
}

// receiveAny reads on when all channels are empty.
func (t *ownedTask) receiveAny(reader clientinternal.PartitionReader) (received bool) {
	for _, in := range t.inputs {
		if in.channels != nil && in.receive(t, reader, in.lastChannel()) {
			received = true
		}
	}
	return received
}

func (in *input) processChosen(t *ownedTask) {
	if q := &in.chosen.queue[0]; !q.isMark {
		t.watchdog.begin(t.task, &q.message)
		in.decoder.load(t.task, &q.message)
		t.process(&q.message, in.decoder)
		in.done[q.sender] = q.message.Offset + 1
		in.processed++
	}
	in.chosen.pop()
}
