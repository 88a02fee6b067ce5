package client

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/wal/record"
)

// Message is a record: one that was read, or one to publish.
type Message struct {
	Topic string
	// Partition and Offset are the message's position in its topic. A publisher ignores them, except that ByPartition
	// uses Partition.
	Partition int32
	Offset    int64
	// Time is the message's timestamp, in milliseconds on the wire. If it is zero, a publisher uses the time of the
	// call.
	Time time.Time
	// Key determines the partition and thereby the order: messages with the same key stay in order. nil means no key.
	Key []byte
	// Value is the payload. nil is Kafka's null, which deletes the key's value in a compacted topic.
	Value   []byte
	Headers []Header
	// DeliverAt or Delay make the message appear in its topic at that time, or that long after it was stored, and never earlier. Until
	// then it waits in the topic's staging topic, which its Ack describes (docs/build/delays.md). Publishing fails if there is none. They
	// are zero in a message that was read, whose Time is that of its delivery.
	DeliverAt time.Time
	Delay     time.Duration
}

// Header is one header of a message. Keys may repeat, and the order is kept.
type Header struct {
	Key   string
	Value []byte // nil is null
}

// Header returns the value of the last header with this key, like Kafka's lastHeader.
func (m *Message) Header(key string) (value []byte, ok bool) {
	for i := len(m.Headers) - 1; i >= 0; i-- {
		if m.Headers[i].Key == key {
			return m.Headers[i].Value, true
		}
	}
	return nil, false
}

// record returns the message as part of a batch.
func (m *Message) record() record.Record {
	r := record.Record{Timestamp: m.Time.UnixMilli(), Key: m.Key, Value: m.Value}
	for _, h := range m.Headers {
		r.Headers = append(r.Headers, record.Header(h))
	}
	return r
}

// size estimates how many bytes the message takes in a batch and in memory.
func (m *Message) size() int {
	n := len(m.Key) + len(m.Value) + recordOverhead
	for _, h := range m.Headers {
		n += len(h.Key) + len(h.Value) + headerOverhead
	}
	return n
}

const (
	// recordOverhead is an upper bound for the length, attributes, deltas and counts of a record.
	recordOverhead = 36
	// headerOverhead is an upper bound for the length fields of a header's key and value.
	headerOverhead = 10
)

// Ack is the acknowledgement of a published message.
type Ack struct {
	Partition int32
	// Offset is the message's offset. It is -1 under AcksNone, as no response says where the message was stored.
	Offset int64
	// Time is the timestamp that the message has in the log.
	Time time.Time
}

// TopicPartition identifies a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

func (tp TopicPartition) String() string { return fmt.Sprintf("%s[%d]", tp.Topic, tp.Partition) }

// millis rounds a time down to milliseconds, the precision of timestamps on the wire.
func millis(t time.Time) time.Time { return time.UnixMilli(t.UnixMilli()) }
