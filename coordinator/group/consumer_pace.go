package group

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
)

// A member of a consumer group hears of a new assignment only with the answer to its next heartbeat. With Kafka's interval of 5 s,
// partitions can be without a reader for that long. The coordinator shortens this in three ways, since it tells each member with
// every answer when to send the next heartbeat:
//
//   - A member that waits for partitions sends heartbeats at short intervals. It gets them soon after others have given them up.
//   - The partitions of members that have left go to the member that asks next. When all members have heard of that, they are
//     spread evenly. Until then all use short intervals, so that nobody waits long in the second step.
//   - At other times the heartbeats of a group are spread evenly over the interval, so that the next one is never far.
//
// A group at rest sends no more heartbeats than it would with Kafka's fixed interval.

const (
	// minShortInterval is the interval of a whole group that hurries, and minWaitingInterval that of a member whose partitions others
	// still have. In a large group they grow with the members, so that it sends at most one heartbeat per shortIntervalPerMember.
	minShortInterval       = 250 * time.Millisecond
	minWaitingInterval     = 100 * time.Millisecond
	shortIntervalPerMember = 4 * time.Millisecond
)

// shortInterval returns an interval of at least minimum. In the largest groups it is not shorter than the normal one.
func (k *consumer) shortInterval(minimum time.Duration) time.Duration {
	return max(minimum, time.Duration(len(k.members.list))*shortIntervalPerMember)
}

// nextHeartbeat returns how long a member should wait before its next heartbeat.
func (c *core) nextHeartbeat(g *group, m *consumerMember) time.Duration {
	k, normal := g.consumer(), c.timesOf(g).heartbeat
	short := k.shortInterval(minShortInterval)
	switch {
	case short >= normal:
		return normal
	case m.state == memberUnreleased:
		return k.shortInterval(minWaitingInterval)
	case c.now.Before(k.hurriesUntil) && (k.uneven || !k.isSettled()):
		return short
	}
	return k.turnOf(m, c.now, normal)
}

// turnOf returns the time until a member's turn, if the members take turns within each interval. A member that is nearly on
// time keeps the interval.
func (k *consumer) turnOf(m *consumerMember, now time.Time, interval time.Duration) time.Duration {
	return k.untilTurn(interval*time.Duration(slices.Index(k.members.list, m))/time.Duration(len(k.members.list)), now, interval)
}

// untilTurn is turnOf for a turn at some time after the start of each interval.
func (k *consumer) untilTurn(turn time.Duration, now time.Time, interval time.Duration) time.Duration {
	n := time.Duration(len(k.members.list))
	wait := turn - time.Duration(now.UnixNano()%int64(interval))
	if wait <= 0 {
		wait += interval
	}
	if tolerated := interval / (4 * n); n == 1 || wait < tolerated || wait > interval-tolerated {
		return interval
	}
	return max(wait, minShortInterval).Round(time.Millisecond)
}

// isSettled reports whether all members have what the target gives them. Static members that are away don't count.
func (k *consumer) isSettled() bool {
	return k.epoch == k.targetEpoch && !slices.ContainsFunc(k.members.list, func(m *consumerMember) bool {
		return m.epoch != leaveStaticEpoch && (m.state != memberStable || m.epoch != k.targetEpoch)
	})
}

// isLopsided reports whether members differ by more than one partition. Their subscriptions can be the reason.
func (k *consumer) isLopsided() bool {
	fewest, most := math.MaxInt, 0
	for _, m := range k.members.list {
		n := k.target[m.id].count()
		fewest, most = min(fewest, n), max(most, n)
	}
	return most > fewest+1
}

// giveOrphans makes the next target, if only members have left since the last one: their partitions go to the member that asks. It
// returns false if that is not possible, or not worth a second step.
func (c *core) giveOrphans(g *group, m *consumerMember) bool {
	k := g.consumer()
	normal := c.timesOf(g).heartbeat
	if !k.onlyLost || len(k.members.list) < 2 || k.shortInterval(minShortInterval) >= normal ||
		slices.ContainsFunc(k.members.list, func(m *consumerMember) bool { return m.classic != nil }) {
		return false
	}
	q := c.newAssignorInput(g, true)
	orphans := q.orphans()
	reads := q.members[slices.IndexFunc(q.members, func(s subscriber) bool { return s.id == m.id })].topics
	for t := range orphans {
		if !slices.Contains(reads, t) {
			return false
		}
	}
	now := k.target[m.id].with(orphans)
	if len(orphans) == 0 || c.checkRecordSize("", now.size()) != nil {
		return false
	}
	k.target[m.id] = now
	c.write(targetMemberRecord(g.id, m.id, now))
	c.enterTarget(g, fmt.Sprintf("%s gets %s of members that have left, until all have heard of it", m.id,
		wording.Counted(orphans.count(), "partition")))
	k.uneven, k.hurriesUntil = true, c.now.Add(2*normal)
	return true
}

// orphans returns the partitions that no member had.
func (q *assignorInput) orphans() assignment {
	taken := map[msg.TopicID][]bool{}
	for t, n := range q.topics {
		taken[t] = make([]bool, n)
	}
	for _, m := range q.members {
		for t, partitions := range m.before {
			for _, p := range partitions {
				if int(p) < len(taken[t]) {
					taken[t][p] = true
				}
			}
		}
	}
	orphans := assignment{}
	for t := range taken {
		for p, has := range taken[t] {
			if !has {
				orphans[t] = append(orphans[t], int32(p))
			}
		}
	}
	return orphans
}

// evenOut begins the second step after giveOrphans, or after an assignor that did not finish, once all members have heard of the
// first one.
func (c *core) evenOut(g *group) {
	k := g.consumer()
	if !k.compared { // an earlier coordinator may have taken the first step
		k.compared, k.uneven = true, k.uneven || k.isLopsided()
	}
	if !k.uneven || !k.isSettled() {
		return
	}
	k.uneven = false
	q := c.newAssignorInput(g, true)
	target := c.runAssignor(k, q)
	if slices.ContainsFunc(q.members, func(m subscriber) bool { return !target[m.id].equal(m.before) }) {
		k.hurriesUntil = c.now.Add(2 * c.timesOf(g).heartbeat)
		c.raiseEpoch(g, "the partitions of members that have left are spread evenly")
	}
}
