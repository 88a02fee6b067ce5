package replica

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// Conditions are checked against everything that is proposed, so that appends need not wait for each other's commits. But a proposal may
// be lost. So a response that shows one, a conflict or the result of a lookup, is held until that proposal is committed.

// meetsConditions reports whether an append is to be proposed, and then has added its keys to the index. Otherwise it has responded, or
// will. It is the last check: the retry of an append that has succeeded is a duplicate, and no conflict.
func (c *Core) meetsConditions(a *msg.Append) bool {
	mode, given := c.TopicConfig.Conditions, a.Conditions
	if mode == msg.NoConditions && given == nil {
		return true
	}
	if given == nil || given.Mode != mode { // else a key would be missing in the index, or a condition be ignored
		c.refuse(a, c.errConfigChanges())
		return false
	}
	for _, required := range given.Required {
		if !required.OnKey && required.Offset != c.next+int64(required.Record) {
			c.conflict(a, required, c.next, c.next-1)
			return false
		}
	}
	return mode != msg.KeyConditions || c.addKeys(a)
}

func (c *Core) addKeys(a *msg.Append) bool {
	index, err := c.keyIndex()
	if err != nil {
		c.refuse(a, err)
		return false
	}
	failed, key, err := index.Apply(a.Conditions, c.next, c.TopicConfig.MaxKeys)
	switch {
	case err != nil:
		c.refuse(a, msg.Errorf(kerr.PolicyViolation, "appending a new key to partition %s of %s: %v; nothing was appended", c.ID,
			c.Topic, err))
	case failed != nil:
		current, dependsOn := index.Find(key)
		c.conflict(a, *failed, current, dependsOn)
	}
	return err == nil && failed == nil
}

func (c *Core) errConfigChanges() error {
	return msg.Errorf(kerr.LeaderNotAvailable, "partition %s of %s: its config %s is changing; nothing was done, try again", c.ID, c.Topic,
		msg.ConditionsConfig)
}

func (c *Core) conflict(a *msg.Append, required msg.Condition, current, dependsOn int64) {
	c.Keys.CountConflict()
	a.Base, a.AppendTime, a.LogStart, a.Err = -1, -1, -1, msg.Conflict(c.Topic, c.ID.Partition, required, current)
	c.answerAfterCommit(answer{append: a}, dependsOn)
}

// answerAfterCommit responds once the record at an offset is committed. A proposal without a frame is the one that is being filled.
func (c *Core) answerAfterCommit(a answer, offset int64) {
	if offset >= c.highWater {
		for _, p := range c.proposals.all() {
			if p.frame == nil || offset < p.frame.NextOffset() {
				p.held = append(p.held, a)
				return
			}
		}
	}
	c.answers = append(c.answers, a)
}

// releaseHeld sends the responses that depend on a proposal, or errors in their place unless it is committed.
func (c *Core) releaseHeld(p *proposal, committed bool) {
	for _, a := range p.held {
		if !committed {
			a.err = msg.Errorf(kerr.NotLeaderForPartition,
				"partition %s of %s: this replica has stopped leading; nothing was done, look up the leader and try again", c.ID, c.Topic)
			if a.append != nil {
				a.append.Err = a.err
			}
		}
		c.answers = append(c.answers, a)
	}
	p.held = nil
}
