package client

import (
	"context"
	"io"
)

// memoryTurnBytes is how much a poll returns of each partition, so that a backlog in one does not hold up the others.
const memoryTurnBytes = 1 << 20

// memoryReader reads a topic without a group.
type memoryReader struct {
	backend     *memoryBackend
	topicName   string
	topic       *memoryTopic    // differs from the topic of that name after the topic was deleted and created again
	nextOffsets map[int32]int64 // by partition
	endOffsets  map[int32]int64 // nil: read without end
	// followsNewPartitions reports whether partitions that are added later are read, too.
	followsNewPartitions bool
	partitions           []int32 // the partitions to read
	committed            bool    // leave out messages of open and aborted transactions
}

func (b *memoryBackend) newReader(_ context.Context, topic string, c consumerConfig) (reader, error) {
	r, err := b.openReader(topic, c)
	if err != nil {
		return nil, err
	}
	if c.untilEnd {
		for _, p := range r.partitions {
			c.onEnd(p, r.endOffsets[p]) // without the lock, as it may call the client
		}
	}
	return r, nil
}

func (b *memoryBackend) openReader(topic string, c consumerConfig) (*memoryReader, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t, err := b.lookUpTopic("reading", topic)
	if err != nil {
		return nil, err
	}
	r := &memoryReader{backend: b, topicName: topic, topic: t, nextOffsets: t.startsFor(c.start, c.readCommitted),
		followsNewPartitions: c.followsNewPartitions(), committed: c.readCommitted}
	if r.partitions, err = selectPartitions(t.describe(topic), c.partitions); err != nil {
		return nil, err
	}
	if c.untilEnd {
		r.endOffsets = t.endOffsets(c.readCommitted)
	}
	return r, nil
}

func (r *memoryReader) poll(ctx context.Context) ([]Message, error) {
	for {
		messages, done, changed, err := r.readAvailable()
		if err != nil || len(messages) > 0 {
			return messages, err
		}
		if done {
			return nil, io.EOF
		}
		if err := waitForChange(ctx, changed); err != nil {
			return nil, err
		}
	}
}

// readAvailable returns the messages that can be read now. done reports that there will be no others. changed is closed
// when there may be more.
func (r *memoryReader) readAvailable() (messages []Message, done bool, changed <-chan struct{}, err error) {
	r.backend.mu.Lock()
	defer r.backend.mu.Unlock()
	t, err := r.backend.lookUpTopic("reading", r.topicName)
	if err != nil {
		return nil, false, nil, err
	}
	if t != r.topic {
		r.topic = t
		clear(r.nextOffsets)
		clear(r.endOffsets) // the messages that were to be read are deleted
	}
	for r.followsNewPartitions && len(r.partitions) < len(t.partitions) {
		r.partitions = append(r.partitions, int32(len(r.partitions)))
	}
	done = r.endOffsets != nil
	for _, p := range r.partitions {
		end := int64(len(t.partitions[p]))
		if r.endOffsets != nil {
			end = r.endOffsets[p]
		}
		if next := r.nextOffsets[p]; next < min(t.starts[p], end) {
			if err := r.backend.cfg.reportSkip("", TopicPartition{r.topicName, p}, next, t.starts[p]); err != nil {
				return messages, false, nil, err
			}
		}
		var read []Message
		read, r.nextOffsets[p] = readLog(t.partitions[p], r.nextOffsets[p], end, r.committed, memoryTurnBytes/messageOverhead)
		if n := countWithin(read, memoryTurnBytes); n < len(read) {
			read, r.nextOffsets[p] = read[:n], read[n].Offset
		}
		messages = appendClones(messages, read)
		done = done && r.nextOffsets[p] >= end
	}
	return messages, done, r.backend.changed, nil
}

func (r *memoryReader) close() {}
