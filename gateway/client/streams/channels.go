package streams

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// channel is what one task has written to a partition of a repartition topic. Its records wait here for the slowest sender. A sender may
// be ahead by any amount, so a full channel stops following the reader, which returns to it later: the topic is the buffer.
type channel struct {
	queue []queued
	bytes int
	// next is the offset before which the channel has received everything, and watermark and idleAt are the latest of that.
	next, watermark, idleAt int64
	// isAwaited is false for the one channel of all unexpected senders. Its records are processed as they come.
	isAwaited bool
}

// queued is a record, or a mark with its offset.
type queued struct {
	stamp
	message client.Message
}

const (
	// channelBytes is what the channels of an input hold before each is limited to its share of that.
	channelBytes = 4 << 20
	queuedBytes  = 200
)

func sizeOf(m *client.Message) int {
	size := queuedBytes + len(m.Key) + len(m.Value)
	for _, h := range m.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

func (in *input) openChannels(senders int) {
	for n := range senders + 1 {
		in.channels = append(in.channels, &channel{next: in.next, watermark: -1, isAwaited: n < senders})
	}
}

// admit removes the stamp of a message, and reports whether it has yet to be processed.
func (in *input) admit(m *client.Message) (s stamp, isNew bool) {
	s = stampOf(m)
	m.Headers = revealDueTimes(withoutStamp(m.Headers))
	return s, m.Offset >= in.done[s.sender]
}

// recordsOf returns what an instance without watermarks processes of a repartition topic.
func (in *input) recordsOf(messages []client.Message) []client.Message {
	records := messages[:0]
	for _, m := range messages {
		if s, isNew := in.admit(&m); isNew && !s.isMark {
			records = append(records, m)
		}
	}
	return records
}

// receive reads on for an empty channel, and reports whether that has got anywhere. The reader stays in one place for a while, so that a
// round trip brings more than a few records.
func (in *input) receive(t *ownedTask, reader clientinternal.PartitionReader, wanted *channel) bool {
	if wanted.next != in.next && (in.sinceSeek >= channelBytes || !in.isBehind()) {
		reader.Assign(in.TopicPartition, in.topicID, wanted.next)
		in.next, in.sinceSeek = wanted.next, 0
	}
	from := in.next
	messages := in.take(t, reader)
	if in.next == from && len(messages) == 0 {
		return false
	}
	held := 0
	for _, c := range in.channels {
		held += c.bytes
	}
	follows := make([]bool, len(in.channels))
	for n, c := range in.channels {
		follows[n] = c.next >= from && (held < channelBytes || c.bytes < channelBytes/len(in.channels))
	}
	if in.next < from || len(messages) > 0 && messages[0].Offset < from { // the log has lost its end, and is read from its start
		for n, c := range in.channels {
			*c, follows[n] = channel{watermark: -1, isAwaited: c.isAwaited}, true
		}
	}
	skips := slices.Contains(follows, false)
	for _, m := range messages {
		in.sinceSeek += sizeOf(&m)
		s, isNew := in.admit(&m)
		n := s.sender
		if last := len(in.channels) - 1; n == noSender || n >= last {
			n, s.watermark = last, -1
		}
		if c := in.channels[n]; follows[n] && isNew && m.Offset >= c.next {
			s.seen = min(s.seen, t.now.UnixMilli()) // the sender's clock may be ahead
			c.push(queued{s, m}, skips)
		}
	}
	for n, c := range in.channels {
		if follows[n] {
			c.next = max(c.next, in.next)
		}
	}
	return true
}

// push copies a record that would keep the memory of skipped ones alive.
func (c *channel) push(q queued, amongSkipped bool) {
	c.idleAt = max(c.idleAt, q.idleAt)
	if q.isMark && q.watermark <= c.watermark {
		return
	}
	if m := &q.message; amongSkipped {
		m.Key, m.Value, m.Headers = bytes.Clone(m.Key), bytes.Clone(m.Value), slices.Clone(m.Headers)
		for n, h := range m.Headers {
			m.Headers[n].Value = bytes.Clone(h.Value)
		}
	}
	c.queue, c.bytes, c.watermark = append(c.queue, q), c.bytes+sizeOf(&q.message), q.watermark
}

func (c *channel) pop() {
	c.bytes -= sizeOf(&c.queue[0].message)
	c.queue[0], c.queue = queued{}, c.queue[1:]
}

func (c *channel) position() int64 {
	if len(c.queue) > 0 {
		return c.queue[0].message.Offset
	}
	return c.next
}

// lastChannel returns the channel that is furthest behind in the partition.
func (in *input) lastChannel() *channel {
	return slices.MinFunc(in.channels, func(a, b *channel) int { return cmp.Compare(a.position(), b.position()) })
}
