package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/wording"
)

// Verdict is the one explanation of a whole group's lag. Rates that are not known are -1.
type Verdict struct {
	// Reason is that of a GroupPartition, or "no lag" or "unknown". Why is a sentence that lacks its subject, the group.
	Reason string `json:"reason"`
	Why    string `json:"why"`
	// Problem is set if records that the group is to read or commit keep waiting while things stay as they are.
	Problem bool `json:"problem"`
	// Lag is the sum over the partitions whose lag is known. Unknown counts the others.
	Lag     int64 `json:"lag"`
	Unknown int   `json:"unknown_partitions"`
	// Lost is the sum of the offsets that were deleted before the group had committed or finished them.
	Lost int64 `json:"lost,omitempty"`
	// UncommittedLag is the part of Lag in the Uncommitted partitions: those with records and without a committed offset. Whether
	// consumers read these records depends on their auto.offset.reset.
	UncommittedLag int64 `json:"uncommitted_lag"`
	Uncommitted    int   `json:"uncommitted_partitions"`
	// The rates are in records per second, over all partitions.
	CommittedRate float64 `json:"committed_per_s"`
	ProducedRate  float64 `json:"produced_per_s"`
	// Sampled means that ProducedRate was counted for one second only.
	Sampled bool `json:"produced_sampled,omitempty"`
	// Transaction is the one that Why mentions.
	Transaction *Blocker `json:"transaction,omitempty"`
}

// Values of Reason that only a Verdict has.
const (
	lagNone     = "no lag"
	lagUnknown  = "unknown"
	lagNotReady = "not ready"
)

// judge sets the reasons of the partitions, and the verdict. arriving is the result of arrivals for the time of the trend.
func (s *GroupStory) judge(t trend, arriving float64) {
	v, a := sum(s.Partitions), s.setAside()
	if a.unsubscribed > 0 { // the history includes those topics
		t = trend{}
		v.ProducedRate = sum(slices.DeleteFunc(slices.Clone(s.Partitions), func(p GroupPartition) bool { return p.aside })).ProducedRate
	}
	at := situation{state: s.State, trend: t, working: map[string]bool{}}
	for _, p := range s.Partitions {
		at.working[p.Member] = at.working[p.Member] || p.advances
	}
	v.Sampled = v.ProducedRate >= 0
	plausible := (t.grows || t.shrinks) && v.CommittedRate >= 0 && v.Lag > 0 && v.follow(t.slope, arriving)
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if plausible {
			p.ProducedRate, p.overTrend = p.arrived, true
		}
		p.judge(at)
	}
	s.Verdict = v
	switch {
	case s.State == "NotReady":
		v.Reason, v.Why, v.Problem = lagNotReady, s.obstacle(), true
	case len(s.Partitions) == 0:
		v.Reason, v.Why = lagUnknown, "has no committed offsets and no assigned partitions"
	case v.Lag == 0 && v.Unknown > 0:
		v.Reason, v.Why = lagUnknown, "has a lag that is not known"
	case v.Lag == 0:
		v.Reason, v.Why = lagNone, "has no lag"
	case v.Lag == a.lag():
		s.concludeAside(a, t)
	default:
		s.conclude(v.Lag-a.lag(), t)
	}
	s.fullDisk.correct(v)
	for i := range s.Partitions {
		p := &s.Partitions[i]
		p.Reason, p.Why = s.fullDisk.ofPartition(p.Reason, p.Why)
	}
	v.Why += a.String() + s.disturbance() + LossClause(v.Lost)
	if v.Unknown > 0 {
		v.Why += fmt.Sprintf("; no leader responded for %s", wording.Counted(v.Unknown, "partition"))
	}
}

// LossClause continues a sentence about a group of any kind that has lost records. It is "" if there are none.
func LossClause(lost int64) string {
	if lost == 0 {
		return ""
	}
	return fmt.Sprintf("; it has lost %s to retention or DeleteRecords", wording.Counted(int(lost), "record"))
}

// follow replaces the rates by two whose difference is the slope of the lag. rateSpan is too short for producers that send in bursts,
// and the sum of the partitions' rates is too high for a member that reads them in turn. Producers can set any timestamps, though, so
// arriving only counts if it is plausible.
func (v *Verdict) follow(slope, arriving float64) (plausible bool) {
	read := arriving - slope
	if plausible = arriving >= 0 && read > 0 && read <= 2*v.CommittedRate; plausible {
		v.CommittedRate = read
	}
	v.ProducedRate, v.Sampled = max(v.CommittedRate+slope, 0), false
	return plausible
}

// sum adds up the lags and rates of partitions.
func sum(partitions []GroupPartition) *Verdict {
	v, measured, unmeasured := &Verdict{}, false, false
	for _, p := range partitions {
		if v.Lag += max(p.Lag, 0); p.Lag < 0 {
			v.Unknown++
		}
		v.Lost += p.Lost
		if p.Committed < 0 && p.Lag > 0 {
			v.Uncommitted, v.UncommittedLag = v.Uncommitted+1, v.UncommittedLag+p.Lag
		}
		if v.ProducedRate += p.ProducedRate; p.ProducedRate < 0 || v.ProducedRate < 0 {
			v.ProducedRate = -1
		}
		v.CommittedRate += max(p.CommittedRate, 0)
		measured = measured || p.CommittedRate >= 0
		unmeasured = unmeasured || p.CommittedRate < 0 && p.Member != "" && p.Committed >= 0 && p.Lag > 0 // it has committed only once
	}
	if !measured || unmeasured {
		v.CommittedRate = -1
	}
	if len(partitions) == 0 {
		v.ProducedRate = -1
	}
	return v
}

// stalls are the reasons for which a partition makes no progress. The last one is a consequence of the others.
var stalls = []string{lagTransaction, lagPending, lagNoOwner, lagFailover, lagNoHeartbeat, lagNotPolling, lagNotCommitting, lagRebalancing}

// cause is the partitions that make no progress for the same reason.
type cause struct {
	// worst is the one with the largest lag.
	worst      *GroupPartition
	partitions int
	lag        int64
}

// mainCause returns the cause of the most lag among those that stop progress. Its lag is 0 if there is none.
func mainCause(partitions []GroupPartition) cause {
	causes := make([]cause, len(stalls))
	for i := range partitions {
		p := &partitions[i]
		if at := slices.Index(stalls, p.Reason); at >= 0 && !p.aside {
			c := &causes[at]
			if c.partitions, c.lag = c.partitions+1, c.lag+p.Lag; c.worst == nil || p.Lag > c.worst.Lag {
				c.worst = p
			}
		}
	}
	last := len(causes) - 1
	return cmp.Or(slices.MaxFunc(causes[:last], func(a, b cause) int { return cmp.Compare(a.lag, b.lag) }), causes[last])
}

// conclude gives the verdict on the lag that is not set aside. A partition that stands still comes first, unless the group is too slow
// anyway and that explains more of the lag.
func (s *GroupStory) conclude(lag int64, t trend) {
	v, c := s.Verdict, mainCause(s.Partitions)
	v.Reason, v.Why = flow{lag, v.CommittedRate, v.ProducedRate, v.Sampled}.judge(t)
	v.Problem = v.Reason == lagTooSlow
	slow := v.Problem && c.lag < lag-c.lag && s.advances()
	if c.lag == 0 || slow {
		return
	}
	p, where := c.worst, fmt.Sprintf("%s:%d", c.worst.Topic, c.worst.Partition)
	if c.partitions > 1 {
		where += " and " + wording.Counted(c.partitions-1, "more partition")
	}
	v.Reason, v.Problem = p.Reason, true
	switch p.Reason {
	case lagTransaction:
		v.Transaction = p.Transaction
		v.Why = fmt.Sprintf("waits for %s: it stands at the last stable offset of %s, as consumers with read_committed do", p.Transaction,
			where)
	case lagPending:
		v.Transaction, v.Why = p.Transaction, fmt.Sprintf("has its offsets of %s in %s; they count when that ends", where, p.Transaction)
	case lagNoOwner:
		v.Why, v.Problem = s.unowned(where, t)
	case lagFailover, lagNoHeartbeat:
		_, why := p.cutOff()
		v.Why = fmt.Sprintf("makes no progress in %s: %s", where, why)
	case lagRebalancing:
		v.Why = fmt.Sprintf("makes no progress in %s: a rebalance waits for a member to join again, or for the leader's assignment", where)
	case lagNotPolling:
		v.Why = fmt.Sprintf("does not poll %s: a member sends heartbeats, and is busy, stuck or paused", where)
	case lagNotCommitting:
		v.Why = fmt.Sprintf("does not commit %s, although a member has it: %s", where, p.lastCommit())
		if !t.grows && !slices.ContainsFunc(s.Partitions, provesStall) {
			v.Why, v.Problem = v.Why+"; its position is not known, so it may have begun at the end", false
		}
	}
}

// obstacle explains why a streams group assigns no tasks.
func (s *GroupStory) obstacle() string {
	cause := "topics of the topology are missing, or have the wrong number of partitions"
	for _, e := range s.Events {
		if e.What == "no target" {
			cause = e.Why
		}
	}
	return "assigns no tasks: " + cause + "; the application's log names them"
}

// unowned explains the lag of partitions without a member.
func (s *GroupStory) unowned(where string, t trend) (why string, problem bool) {
	growth := ""
	if t.grows {
		growth = fmt.Sprintf("; its lag grows by %s records/s", rate(t.slope))
	}
	switch commits, keepsUp := s.selfAssigned(); {
	case s.State == "Stable":
		return fmt.Sprintf("has no member for %s: check that they still subscribe to the topic%s", where, growth), true
	case s.State != "Empty":
		return fmt.Sprintf("is rebalancing, and has no member for %s meanwhile%s", where, growth), t.grows
	case commits:
		return "has no members, and a recent commit: by a member that has left, a reset, or a consumer that assigns itself partitions" +
			growth, t.grows && !keepsUp
	}
	return "has no members" + growth, true
}
