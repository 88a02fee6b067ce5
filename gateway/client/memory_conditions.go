package client

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

func (t *memoryTopic) hasKeyIndex() bool { return t.parsed.Conditions == msg.KeyConditions }

// errKeyIndex returns the error for what a topic with a key index does not take.
func errKeyIndex(code *kerr.Error, operation, what string) error {
	return errorf(code, "%s: the topic has %s=key, and takes no %s", operation, model.ConditionsConfig, what)
}

// findKey returns the offset of a key's latest message, or Absent. The caller holds mu.
func (t *memoryTopic) findKey(operation string, partition int32, key []byte) (int64, error) {
	for offset, r := range slices.Backward(t.partitions[partition]) {
		switch {
		case r.deleted || r.Key == nil || !bytes.Equal(r.Key, key):
		case r.transaction.open():
			return 0, errorf(kerr.LeaderNotAvailable, "%s: the key is part of an open transaction; try again", operation)
		case !r.transaction.visible():
		case r.Value == nil:
			return Absent, nil
		default:
			return int64(offset), nil
		}
	}
	return Absent, nil
}

func (m *memoryBackend) appendIf(w *conditionalWrite) (Ack, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, err := m.lookUpTopic(w.operation(), w.topic())
	if err != nil {
		return Ack{}, err
	}
	p, err := w.partition(len(t.partitions))
	if err != nil {
		return Ack{}, err
	}
	if err := m.checkMessages(w.operation(), p, w.batch(), w.messages...); err != nil {
		return Ack{}, err
	}
	end := int64(len(t.partitions[p]))
	current := end
	switch {
	case !t.hasKeyIndex() && (w.condition.onKey() || t.parsed.Conditions == msg.NoConditions):
		err = errorf(kerr.InvalidRecord, "%s: the topic takes no such condition: see its config %s", w.operation(), model.ConditionsConfig)
	case w.condition.onKey():
		current, err = t.findKey(w.operation(), p, w.messages[0].Key)
	}
	if err != nil {
		return Ack{}, err
	}
	if current != w.condition.offset {
		return Ack{}, w.conflict(p, current, false)
	}
	if err := t.checkRoomForKeys(w.operation(), p, w.messages...); err != nil {
		return Ack{}, err
	}
	pending := slices.Clone(m.delayed)
	for i, one := range w.messages {
		one.Partition, one.Offset, one.Time = p, end+int64(i), millis(one.Time)
		if err := m.schedule(t, &one); err != nil {
			m.delayed, t.partitions[p] = pending, t.partitions[p][:end] // all messages or none
			return Ack{}, err
		}
		t.partitions[p] = append(t.partitions[p], memoryRecord{Message: cloneMessage(one)})
	}
	m.notifyChange()
	return Ack{Partition: p, Offset: end, Time: millis(w.messages[0].Time)}, nil
}

func (m *Memory) lookUp(operation string, q model.KeyQuery) (Message, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, err := m.lookUpTopic(operation, q.Topic)
	if err != nil {
		return Message{}, err
	}
	if !t.hasKeyIndex() {
		return Message{}, errorf(kerr.InvalidRequest, "%s: the topic has no key index: set its config %s to key", operation,
			model.ConditionsConfig)
	}
	p := model.PartitionOf(q.KeyBase64, len(t.partitions))
	if q.Partition != nil {
		if p = *q.Partition; p < 0 || int(p) >= len(t.partitions) {
			return Message{}, errorf(kerr.UnknownTopicOrPartition, "%s: it has no partition %d", operation, p)
		}
	}
	switch offset, err := t.findKey(operation, p, q.KeyBase64); {
	case err != nil:
		return Message{}, err
	case offset == Absent:
		return Message{}, fmt.Errorf("%s: %w", operation, ErrKeyAbsent)
	default:
		return cloneMessage(t.partitions[p][offset].Message), nil
	}
}
