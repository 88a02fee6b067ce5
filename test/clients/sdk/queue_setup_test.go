package sdk

import (
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

// The queue guide's worker relies on this to skip CreateQueue, which would undo an operator's configs.
func aQueueNamesItsStagingTopicLast(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	name := w.topic(c, 1)
	staging := func() string {
		topic, err := client.DescribeTopic(w.ctx(), c, name)
		w.must(err)
		return topic.Configs["troupe.delay.source"]
	}
	w.create(c, name+".delayed", client.TopicConfig{Partitions: 1})
	w.failsWith("a queue whose last topic is taken", client.CreateQueue(w.ctx(), c, name, client.QueueConfig{}), client.ErrTopicExists)
	same(t, "the staging topic of half a queue", staging(), "")
	w.deleteTopic(c, name+".delayed")
	w.must(client.CreateQueue(w.ctx(), c, name, client.QueueConfig{}))
	same(t, "the staging topic of the queue", staging(), name+".delayed")
}
