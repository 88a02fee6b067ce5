package explain

import (
	"fmt"
	"slices"
	"time"
)

// checkpointSpan is how long consumers that assign themselves partitions may commit nothing. Flink commits with its checkpoints.
const checkpointSpan = 5 * time.Minute

// aside is the part of a group's lag that its members are not going to read. The verdict mentions it, and judges the rest.
type aside struct {
	// unsubscribed is the lag in topics that no member of a stable group has, and topic is one of these.
	unsubscribed int64
	topic        string
	// passed is the lag in quiet partitions without a commit whose member fetches at the end, as it does after auto.offset.reset=latest.
	passed int64
}

func (a aside) lag() int64 { return a.unsubscribed + a.passed }

// String continues the sentence of a verdict.
func (a aside) String() (text string) {
	if a.unsubscribed > 0 {
		text = fmt.Sprintf("; %d of its lag is in topics that no member subscribes to, such as %s", a.unsubscribed, a.topic)
	}
	if a.passed > 0 {
		text += fmt.Sprintf("; %d of its lag is in partitions without a commit whose member fetches at the end: it began there, or does "+
			"not commit", a.passed)
	}
	return text
}

// setAside marks the partitions whose lag the members are not going to read.
func (s *GroupStory) setAside() (a aside) {
	subscribed := map[string]bool{}
	for _, p := range s.Partitions {
		if p.Member != "" {
			subscribed[p.Topic] = true
		}
	}
	for i := range s.Partitions {
		switch p := &s.Partitions[i]; {
		case p.Lag <= 0:
		case s.State == "Stable" && len(subscribed) > 0 && !subscribed[p.Topic]:
			p.aside, a.unsubscribed, a.topic = true, a.unsubscribed+p.Lag, p.Topic
		case p.Committed < 0 && p.pending == nil && p.ProducedRate == 0 && p.Position >= p.End && p.FetchedMillis >= 0 &&
			p.FetchedMillis <= pollSpan.Milliseconds():
			p.aside, a.passed = true, a.passed+p.Lag
		}
	}
	return a
}

// concludeAside gives the verdict on a group whose lag is all set aside. If that grows, the members do get records, and commit none.
func (s *GroupStory) concludeAside(a aside, t trend) {
	v := s.Verdict
	v.Reason, v.Why = lagNoOwner, "has no records left to fetch"
	if a.passed > a.unsubscribed {
		v.Reason = lagNotCommitting
		if v.Problem = t.grows && !s.advances(); v.Problem {
			v.Why = "does not commit what it fetches"
		}
	}
}

// provesStall reports whether records are known to wait in a partition. A member without a commit may have begun at the end, and its
// position is not known over NATS and HTTP, or while a node is silent.
func provesStall(p GroupPartition) bool {
	unseen := p.Reason == lagNotCommitting && p.Committed < 0 && p.Position < 0
	return !p.aside && !unseen && slices.Contains(stalls, p.Reason)
}

// selfAssigned reports whether a group without members has a recent commit, and whether the partitions with an offset lag by no more
// than is read between two commits. The others may belong to another group, since such consumers choose their partitions.
func (s *GroupStory) selfAssigned() (commits, keepsUp bool) {
	recent := commitSpan
	if len(s.Events) == 0 { // no member has left, so the commits are not those of members
		recent = checkpointSpan
	}
	lag, read := int64(0), 0.0
	for _, p := range s.Partitions {
		if p.Committed >= 0 {
			lag += max(p.Lag, 0)
		}
		if p.committedWithin(recent) {
			commits, read = true, read+max(p.pastRate, 0)
		}
	}
	return commits, float64(lag) <= read*recent.Seconds()
}

func (s *GroupStory) advances() bool {
	return slices.ContainsFunc(s.Partitions, func(p GroupPartition) bool { return p.advances })
}
