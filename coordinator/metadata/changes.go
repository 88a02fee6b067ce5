package metadata

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// Changes lists what one or more batches changed, for the node that starts and stops partitions. Topics are sorted by
// name. A topic that was both created and deleted between the two images isn't listed.
type Changes struct {
	Created []*Topic // new, or with more partitions
	Deleted []*Topic // as they were in the previous image
	// Reconfigured lists existing topics whose effective configs may have changed: their own overrides changed, or
	// those of a broker or of all brokers. Resolve their configs to find out. New topics aren't listed.
	Reconfigured []*Topic
	// Moved lists topics with a partition whose move was started, finished or cancelled. New topics aren't listed.
	Moved []*Topic
	// Nodes is set if a node was added, removed or changed, Quorum if the members of the metadata log's group are to
	// change.
	Nodes  bool
	Quorum bool
}

// touched collects what has changed while a draft is written. Changes is derived from it.
type touched struct {
	created      map[msg.TopicID]bool
	deleted      map[msg.TopicID]bool
	reconfigured map[msg.TopicID]bool
	moved        map[msg.TopicID]bool
	brokers      bool // configs of one broker, or of all brokers
	nodes        bool
	quorum       bool
	// rebuilt is set if the image was built from a snapshot. The differences then have to be found by comparison.
	rebuilt bool
}

func newTouched() touched {
	return touched{
		created:      map[msg.TopicID]bool{},
		deleted:      map[msg.TopicID]bool{},
		reconfigured: map[msg.TopicID]bool{},
		moved:        map[msg.TopicID]bool{},
	}
}

// changes returns the recorded changes as the difference between two images.
func (t *touched) changes(before, after *Image) Changes {
	if t.rebuilt {
		t.compare(before, after)
	}
	c := Changes{Nodes: t.nodes, Quorum: t.quorum}
	c.Created = selectTopics(after, t.created)
	c.Deleted = selectTopics(before, t.deleted)
	reconfigured := selectTopics(after, t.reconfigured)
	if t.brokers {
		reconfigured = after.Topics()
	}
	for _, topic := range reconfigured {
		if _, old := before.byID.Get(topic.ID); old {
			c.Reconfigured = append(c.Reconfigured, topic)
		}
	}
	for _, topic := range selectTopics(after, t.moved) {
		if _, old := before.byID.Get(topic.ID); old {
			c.Moved = append(c.Moved, topic)
		}
	}
	return c
}

// selectTopics returns the topics with these ids that an image has, sorted by name.
func selectTopics(i *Image, ids map[msg.TopicID]bool) []*Topic {
	var topics []*Topic
	for id := range ids {
		if t, ok := i.byID.Get(id); ok {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, compareTopics)
	return topics
}
