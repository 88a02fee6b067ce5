package client

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaTopics makes franz-go forget topics that were deleted. Without that, franz-go would not publish to a new topic
// of the same name. Messages that were published to the old topic fail. The next message finds the new topic, or has
// it created.
type kafkaTopics struct {
	purgeLock  sync.RWMutex // locked while a topic is forgotten, read-locked while a message is buffered
	anyDeleted atomic.Bool  // until then, the maps are empty

	mu          sync.Mutex // guards the fields below
	deleted     map[string]bool
	generations map[string]int // how often each topic was forgotten
}

// beginBuffering allows a message to be buffered, until endBuffering is called. If the message fails, generation has to
// be passed to recordFailure.
func (t *kafkaTopics) beginBuffering(topic string, cl *kgo.Client) (generation int) {
	t.purgeLock.RLock()
	generation, deleted := t.state(topic)
	if !deleted {
		return generation
	}
	t.purgeLock.RUnlock()
	t.purge(topic, cl)
	t.purgeLock.RLock()
	generation, _ = t.state(topic)
	return generation
}

func (t *kafkaTopics) endBuffering() { t.purgeLock.RUnlock() }

func (t *kafkaTopics) state(topic string) (generation int, deleted bool) {
	if !t.anyDeleted.Load() {
		return 0, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.generations[topic], t.deleted[topic]
}

func (t *kafkaTopics) purge(topic string, cl *kgo.Client) {
	t.purgeLock.Lock()
	defer t.purgeLock.Unlock()
	if _, deleted := t.state(topic); !deleted {
		return // another message has done it
	}
	cl.PurgeTopicsFromProducing(topic)
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.deleted, topic)
	t.generations[topic]++
}

// recordFailure records that a topic is gone if that is why a message has failed. A message that was buffered before
// the topic was last forgotten says nothing about the new topic.
func (t *kafkaTopics) recordFailure(topic string, generation int, err error) {
	if !errors.Is(err, kerr.UnknownTopicID) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.generations[topic] != generation {
		return
	}
	if t.deleted == nil {
		t.deleted, t.generations = map[string]bool{}, map[string]int{}
	}
	t.deleted[topic] = true
	t.anyDeleted.Store(true)
}
