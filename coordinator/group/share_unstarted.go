package group

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A queue is a share group and its topic (configs.TopicOfQueue). If the Go SDK has created it, or its topic was recreated, it has no start
// offset until a worker joins. With share.auto.offset.reset=earliest, jobs are then lost whenever the log start offset advances.
//
// The coordinator counts these lost jobs from when it first sees the log, and those that are about to expire. It stores no start offset,
// since that would recreate a group that may have been deleted on purpose, and the offset would outlast a change of the config. Instead it
// stores a queueMark, from which the next coordinator continues.

// unstarted follows the log starts of queues without a position.
type unstarted struct {
	// names has this coordinator's groups that begin at earliest in an existing topic, whether they have a position or not.
	names map[string]bool
	marks map[string]queueMark
	// retention has the horizons and the expiring jobs of these queues.
	retention retention
	asked     *msg.ReadLogs
	// due is the time of the next question, zero without names.
	due time.Time
}

// queueMark is what the coordinator has seen of a queue without a position.
type queueMark struct {
	// starts is the sum of the log start offsets of topic.
	topic  msg.TopicID
	starts int64
	// deleted is set instead if the queue's group was deleted. That ends the watch until the queue is set up again.
	deleted bool
}

// changedQueues are names for which beginsEarliest may have become true.
type changedQueues []string

// Bytes implements msg.Message.
func (changedQueues) Bytes() int { return 0 }

// beginsEarliest reports whether a group is configured to begin with the oldest job, and its topic exists.
func beginsEarliest(image *metadata.Image, name string) bool {
	own := image.Overrides(msg.GroupResource, name)
	_, exists := image.Topic(configs.TopicOfQueue(name, own))
	return exists && own[configs.ShareOffsetReset] == "earliest"
}

// findChangedQueues returns the queues whose topic is new, or whose group has got other configs.
func findChangedQueues(before, after *metadata.Image) changedQueues {
	names := after.ChangedResources(msg.GroupResource, before)
	for old, t := range after.ChangedTopics(before) {
		if t != nil && (old == nil || old.ID != t.ID) {
			names = append(names, t.Name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !beginsEarliest(after, name) })
}

func (c *core) followQueue(name string) {
	if c.lags.enabled {
		c.unstarted.names[name], c.unstarted.due = true, c.now
	}
}

// noteDeletion ends the watch over a queue whose group is deleted.
func (c *core) noteDeletion(name string) {
	if c.unstarted.names[name] {
		c.markQueue(name, queueMark{deleted: true})
	}
}

// resumeQueue is for a queue that has been set up again.
func (c *core) resumeQueue(name string) {
	if c.unstarted.marks[name].deleted {
		c.unmarkQueue(name)
	}
}

func (c *core) markQueue(name string, m queueMark) {
	c.unstarted.marks[name] = m
	if c.image.Level() >= metadata.LossWatchLevel {
		c.write(queueMarkRecord(name, m))
	}
}

func (c *core) unmarkQueue(name string) {
	delete(c.unstarted.marks, name)
	if c.image.Level() >= metadata.LossWatchLevel {
		c.write(tombstone(keyOf(queueMarkKey, name)))
	}
}

// unstartedTopic returns the topic of a queue without a start offset, or nil. A missing group counts only if its config names a dead-letter
// topic, as it may otherwise be a deleted share group. The copy of a link or an import is skipped, since its offsets come from the source.
func (c *core) unstartedTopic(name string) *metadata.Topic {
	if !c.unstarted.names[name] || !beginsEarliest(c.image, name) {
		return nil
	}
	g, exists := c.find(name)
	if k, isShare := kindAs[*shared](g); exists && (!isShare || len(k.states) > 0) {
		return nil
	}
	own := c.image.Overrides(msg.GroupResource, name)
	t, _ := c.image.Topic(configs.TopicOfQueue(name, own))
	if !exists && (own[configs.DeadLetterTopic] == "" || c.unstarted.marks[name].deleted) || c.topicConfig(t.Name).StoredBatches {
		return nil
	}
	return t
}

// tickUnstarted asks for the log starts if that is due. It gives up an earlier question.
func (c *core) tickUnstarted() {
	u := &c.unstarted
	if u.due.IsZero() || c.now.Before(u.due) {
		return
	}
	maps.DeleteFunc(u.names, func(name string, _ bool) bool { return !beginsEarliest(c.image, name) })
	topics := map[msg.TopicID]int{}
	for name := range u.names {
		if t := c.unstartedTopic(name); t != nil {
			topics[t.ID] = len(t.Partitions)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(u.marks)) {
		_, exists := c.find(name)
		if staysDeleted := u.marks[name].deleted && u.names[name] && !exists; !staysDeleted && c.unstartedTopic(name) == nil {
			c.unmarkQueue(name)
		}
	}
	u.asked, u.due = nil, time.Time{}
	if len(u.names) > 0 {
		u.due = c.now.Add(lagInterval)
	}
	if len(topics) > 0 {
		u.asked = &msg.ReadLogs{Logs: allLogs(topics)}
		c.out.Sends = append(c.out.Sends, u.asked)
	} else {
		u.retention.counted = 0
		u.retention.endRound(c.now)
	}
}

func (c *core) receiveUnstartedLogs(q *msg.ReadLogs) {
	u := &c.unstarted
	if q != u.asked {
		return
	}
	topics, from := map[msg.TopicID]topicLogs{}, 0
	for _, t := range q.Logs {
		to := from + len(t.Partitions)
		topics[t.Topic], from = topicLogs{starts: q.Starts[from:to], ends: q.Ends[from:to]}, to
	}
	var filled []msg.TopicPartition
	u.retention.counted = 0
	for _, name := range slices.Sorted(maps.Keys(u.names)) {
		t := c.unstartedTopic(name)
		if t == nil || topics[t.ID].starts == nil {
			continue
		}
		logs := topics[t.ID]
		c.countLostJobs(name, t.ID, logs.starts)
		for n, start := range logs.starts {
			if id := (msg.TopicPartition{Topic: t.ID, Partition: int32(n)}); logs.ends[n] > start {
				u.retention.counted += u.retention.expiringIn(id, &shareState{}, start)
				filled = append(filled, id)
			}
		}
	}
	c.askForHorizons(&u.retention, c.now, filled)
	u.retention.endRound(c.now)
}

// countLostJobs compares the starts of a queue's logs with its mark. The start of a log without a leader is -1.
func (c *core) countLostJobs(name string, topic msg.TopicID, starts []int64) {
	before, seen, complete := c.unstarted.marks[name], queueMark{topic: topic}, !slices.Contains(starts, -1)
	for _, start := range starts {
		seen.starts += max(start, 0)
	}
	switch {
	case before.topic == topic && seen.starts > before.starts:
		c.retention.lost += seen.starts - before.starts
		c.markQueue(name, seen)
	case complete && seen != before:
		c.markQueue(name, seen)
	case before.topic != topic: // a new topic has no leader yet, and may lose jobs before the next round
		c.unstarted.due = c.now.Add(firstLag)
	}
}
