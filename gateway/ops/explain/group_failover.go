package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// settleSpan is how long a coordinator has to measure until it has a history of trendSpan. Clients find it within that time, too.
const settleSpan = trendSpan + 2*sampleInterval

// tookOver reports whether a group's coordinator is new to it: it has seen no member join, and has not measured the lag for long.
func tookOver(g *msg.ExplainGroup, now time.Time) bool {
	if slices.ContainsFunc(g.Events, func(e msg.GroupEvent) bool { return e.What == "joined" }) {
		return false
	}
	return len(g.Lags) == 0 || now.UnixMilli()-g.Lags[0].From < settleSpan.Milliseconds()
}

// interrupted reports whether measurements are missing within settleSpan, as they are while a partition has no leader.
func interrupted(lags []msg.GroupLag, now time.Time) bool {
	for i := len(lags) - 1; i > 0 && now.UnixMilli()-lags[i].From < settleSpan.Milliseconds(); i-- {
		if lags[i].From-lags[i-1].To >= commitSpan.Milliseconds() {
			return true
		}
	}
	return false
}

// hasFencedReplica reports whether a partition has a replica on a fenced node, which may have been its leader.
func (in inquiry) hasFencedReplica(p place) bool {
	image := in.Image()
	topic, found := image.Topic(p.topic)
	if !found || p.partition < 0 || int(p.partition) >= len(topic.Partitions) {
		return false
	}
	return slices.ContainsFunc(topic.Partitions[p.partition].Replicas, func(r metadata.Replica) bool {
		n, registered := image.Node(r.Node)
		return registered && n.Fenced
	})
}

// cutOff returns why a member that makes no progress may not be at fault, or "".
func (p *GroupPartition) cutOff() (reason, why string) {
	unheard := p.HeardMillis > pollSpan.Milliseconds()
	switch {
	case p.newCoordinator && unheard:
		return lagFailover, fmt.Sprintf("the coordinator has just changed, and has had no heartbeat of the member for %s: clients wait "+
			"for a failed node until their requests time out", span(p.HeardMillis))
	case unheard:
		return lagNoHeartbeat, fmt.Sprintf("the coordinator has had no heartbeat of the member for %s: it has stopped, or can't reach "+
			"the coordinator, and is removed when its session times out", span(p.HeardMillis))
	case p.newCoordinator:
		return lagFailover, "the coordinator has just changed, and the member may not have resumed yet; check again in a minute"
	case p.fencedReplica && p.silent():
		return lagFailover, "a node with a replica is down, so the leader may have changed, and the member may still wait for that node; " +
			"if this lasts for minutes, the member is stuck or paused"
	}
	return "", ""
}

// disturbance continues the sentence of a verdict that has another reason, if there are signs of a failover in partitions that lag.
func (s *GroupStory) disturbance() (text string) {
	if s.Verdict.Reason == lagFailover || s.Verdict.Reason == lagNoHeartbeat {
		return ""
	}
	changed, unheard := false, int64(0)
	for _, p := range s.Partitions {
		if p.Member != "" && p.Lag > 0 {
			changed, unheard = changed || p.newCoordinator, max(unheard, p.HeardMillis)
		}
	}
	if changed {
		text = "; its coordinator has just changed, and measures anew"
	}
	if unheard > pollSpan.Milliseconds() {
		text += "; no heartbeat of a member has arrived for " + span(unheard)
	}
	return text
}
