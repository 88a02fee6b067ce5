package client

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
)

// packedMessages is a queue of messages of one partition that were fetched. A Message takes 150 bytes beside its key and value, and has
// pointers that the garbage collector follows. Here it takes about 12, and has none.
type packedMessages struct {
	// data has the offset, time, key, value, number of headers and headers of each. It is never written again once it is read from.
	data  []byte
	count int
	// size is the sum of the sizes of the messages that were pushed.
	size int
}

// packedOverhead is how many bytes more a message usually takes here than in a batch.
const packedOverhead = 8

// reserve makes room for messages that take so many bytes in uncompressed batches.
func (q *packedMessages) reserve(messages, batchBytes int) {
	q.data = slices.Grow(q.data, batchBytes+messages*packedOverhead)
}

func (q *packedMessages) push(m *Message) {
	size := m.size()
	if size > cap(q.data)-len(q.data) { // as with compressed batches; append would grow it in more steps
		q.data = slices.Grow(q.data, max(size, len(q.data)))
	}
	data := kbin.AppendVarlong(kbin.AppendVarlong(q.data, m.Offset), m.Time.UnixMilli())
	data = kbin.AppendVarintBytes(kbin.AppendVarintBytes(data, m.Key), m.Value)
	data = kbin.AppendVarint(data, int32(len(m.Headers)))
	for _, h := range m.Headers {
		data = kbin.AppendVarintBytes(kbin.AppendVarintString(data, h.Key), h.Value)
	}
	q.data, q.count, q.size = data, q.count+1, q.size+size
}

// firstOffset needs a queue that is not empty.
func (q *packedMessages) firstOffset() int64 {
	offset, _ := kbin.Varlong(q.data)
	return offset
}

// pop moves the first message into m. Its key and values share the memory of the queue.
func (q *packedMessages) pop(tp TopicPartition, m *Message) {
	r := kbin.Reader{Src: q.data}
	*m = Message{Topic: tp.Topic, Partition: tp.Partition, Offset: r.Varlong(), Time: time.UnixMilli(r.Varlong()), Key: r.VarintBytes(),
		Value: r.VarintBytes()}
	for range r.Varint() {
		m.Headers = append(m.Headers, Header{r.VarintString(), r.VarintBytes()})
	}
	q.data = r.Src
	q.count--
}
