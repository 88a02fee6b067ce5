package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/wording"
)

// The states of a classic group:
//
//	empty ──first join──▶ preparing ──all have joined, or joinBy──▶ completing ──leader's sync──▶ stable
//	  ▲                     ▲  │ nobody is left                        │ join, leave, expiry        │ the same
//	  └─────────────────────┼──┘                                       │                            │
//	                        └──────────────────────────────────────────┴────────────────────────────┘

// rebalance starts a rebalance, or checks whether the current one can complete.
func (c *core) rebalance(g *group, why string) {
	if g.classic().state == preparing {
		c.maybeComplete(g)
		return
	}
	c.startRebalance(g, why)
}

// startRebalance starts a rebalance, for which every member has to join again. The first rebalance of a group waits
// briefly for more members.
func (c *core) startRebalance(g *group, why string) {
	k := g.classic()
	if k.state == completing {
		k.assignmentVoid = true
		for _, m := range k.members.list {
			if m.sync != nil {
				c.answer(m.sync, kerr.RebalanceInProgress)
				m.sync = nil
				c.renewSession(g, m)
			}
		}
	}
	k.syncBy = time.Time{}
	k.initial = k.state == empty
	wait := k.maxRebalanceTimeout()
	if k.initial {
		wait = c.settings.initialDelay
		k.extension = max(k.maxRebalanceTimeout()-wait, 0)
		k.joinedSinceCheck = false
	}
	c.setState(g, preparing)
	k.startedAt = c.now
	c.addEvent(g, rebalanceBegan, "", 0, why)
	k.joinBy = c.now.Add(wait)
	if wait <= 0 {
		c.handleJoinTimeout(g)
		return
	}
	c.setAlarm(g, k.joinBy)
	c.maybeComplete(g)
}

// maybeComplete ends the wait for members once all have joined. A group's first rebalance always waits for its full
// delay.
func (c *core) maybeComplete(g *group) {
	k := g.classic()
	if k.state == preparing && !k.initial && k.joining == len(k.members.list) && len(k.pending) == 0 {
		c.startGeneration(g)
	}
}

// handleJoinTimeout continues without the members that have not joined again. A first rebalance is extended instead if
// members are still arriving.
func (c *core) handleJoinTimeout(g *group) {
	k := g.classic()
	if k.initial && k.joinedSinceCheck && k.extension > 0 {
		wait := min(c.settings.initialDelay, k.extension)
		k.extension = max(k.extension-wait, 0)
		k.joinedSinceCheck = false
		k.joinBy = c.now.Add(wait)
		c.setAlarm(g, k.joinBy)
		return
	}
	c.startGeneration(g)
}

// minJoinTime is the minimum time to wait for static members, even if their rebalance timeout is shorter. Without it, a
// group could be due again at once, and block the coordinator's other groups.
const minJoinTime = time.Second

// startGeneration starts the next generation with the members that have joined. Static members that have not are kept,
// since they may return.
func (c *core) startGeneration(g *group) {
	k := g.classic()
	for _, m := range slices.Clone(k.members.list) {
		if m.join == nil && m.instance == nil {
			c.addEvent(g, memberLate, m.id, c.now.Sub(k.startedAt), "it did not join again in time")
			c.dropMember(g, m)
		}
	}
	if len(k.members.list) > 0 && !k.electLeader() {
		// Only static members remain, and none of them has joined.
		k.joinBy = c.now.Add(max(k.maxRebalanceTimeout(), minJoinTime))
		c.setAlarm(g, k.joinBy)
		return
	}
	k.joinBy, k.initial = time.Time{}, false
	k.generation++
	if len(k.members.list) == 0 {
		c.becomeEmpty(g)
		return
	}
	k.protocol = k.chooseProtocol()
	k.topics = k.subscribedTopics()
	c.setState(g, completing)
	c.addEvent(g, generationBegan, "", c.now.Sub(k.startedAt),
		fmt.Sprintf("%s joined, %s leads, protocol %s", wording.Counted(len(k.members.list), "member"),
			k.leader, k.protocol))
	k.startedAt = c.now
	k.syncBy = c.now.Add(k.maxRebalanceTimeout())
	c.setAlarm(g, k.syncBy)
	for _, m := range k.members.list {
		m.unsynced, m.firstJoin = true, false
		if q := m.join; q != nil {
			c.unparkSilently(g, m)
			c.answerJoin(g, m, q)
		}
		c.renewSession(g, m)
	}
	c.storeMembers(g)
}

// electLeader keeps the leader if it has joined, and otherwise chooses the first member that has. It returns false if
// there is none.
func (k *classic) electLeader() bool {
	if m := k.members.get(k.leader); m != nil && m.join != nil {
		return true
	}
	for _, m := range k.members.list {
		if m.join != nil {
			k.leader = m.id
			return true
		}
	}
	return false
}

// becomeEmpty records that a group has no members any more.
func (c *core) becomeEmpty(g *group) {
	k := g.classic()
	k.protocol, k.leader, k.topics = "", "", nil
	k.syncBy = time.Time{}
	c.setState(g, empty)
	c.addEvent(g, groupEmpty, "", 0, "")
	c.write(classicRecord(g))
	k.written, k.unstored = true, false
}

// subscribedTopics returns the topics of all members' subscriptions, or nil if they can't be read or are too many.
func (k *classic) subscribedTopics() map[string]bool {
	if k.protocolType != consumerType {
		return nil
	}
	topics := map[string]bool{}
	for _, m := range k.members.list {
		s, err := parseSubscription(m.metadata(k.protocol))
		if err != nil {
			return nil
		}
		for _, t := range s.topics {
			if topics[t] = true; len(topics) > maxSubscribedTopics {
				return nil
			}
		}
	}
	return topics
}

func (k *classic) expire(c *core, g *group) {
	due := func(t time.Time) bool { return !t.IsZero() && !c.now.Before(t) }
	for _, id := range duePending(k, c.now) {
		delete(k.pending, id)
		c.maybeComplete(g)
	}
	for _, m := range slices.Clone(k.members.list) {
		if due(m.deadline) && (m.firstJoin || !m.isParked()) && k.members.get(m.id) == m {
			c.addEvent(g, memberExpired, m.id, c.now.Sub(m.lastSeen), "it was not heard of for its session timeout")
			c.remove(g, m, m.id+" was silent for longer than its session timeout")
		}
	}
	if k.state == preparing && due(k.joinBy) {
		c.handleJoinTimeout(g)
	}
	if due(k.syncBy) {
		c.handleSyncTimeout(g)
	}
	c.storeMembersWhenDue(g)
}

// duePending returns the handed-out member ids that have expired, sorted.
func duePending(k *classic, now time.Time) []string {
	var ids []string
	for id, until := range k.pending {
		if !now.Before(until) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// handleSyncTimeout removes the members that have not requested their assignment.
func (c *core) handleSyncTimeout(g *group) {
	k := g.classic()
	k.syncBy = time.Time{}
	late := 0
	for _, m := range slices.Clone(k.members.list) {
		if m.unsynced && m.sync == nil {
			late++
			c.addEvent(g, memberLate, m.id, c.now.Sub(k.startedAt), "it did not request its assignment in time")
			c.dropMember(g, m)
		}
	}
	if late > 0 {
		c.startRebalance(g, "members did not request their assignment in time")
	}
}
