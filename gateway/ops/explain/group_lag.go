package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// GroupPartition describes how a group reads a partition, and why it lags. Numbers that are not known are -1.
type GroupPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`
	End       int64  `json:"end"`
	Lag       int64  `json:"lag"`
	// Lost counts the offsets that were deleted before the group had committed them.
	Lost int64 `json:"lost,omitempty"`
	// Member is the member to which the partition is assigned, or "" if there is none.
	Member string `json:"member,omitempty"`
	Client string `json:"client,omitempty"`
	Host   string `json:"host,omitempty"`
	// CommittedMillis is the time since the last commit, HeardMillis the time since the coordinator last heard from
	// the member, and FetchedMillis the time since the member last fetched the partition, at the offset Position.
	CommittedMillis int64 `json:"committed_ms"`
	HeardMillis     int64 `json:"heard_ms"`
	FetchedMillis   int64 `json:"fetched_ms"`
	Position        int64 `json:"position"`
	// The rates are in records per second, over a recent period. CommittedRate is that of the member, and not known without one.
	CommittedRate float64 `json:"committed_per_s"`
	ProducedRate  float64 `json:"produced_per_s"`
	// LastStable is the offset up to which consumers with read_committed can read. It is only determined if there is lag.
	LastStable int64 `json:"last_stable"`
	// Reason is a keyword for the cause of the lag, or "" if there is no lag or it is not known. Why explains it in a sentence.
	Reason string `json:"reason,omitempty"`
	Why    string `json:"why,omitempty"`
	// Transaction is the one that Why mentions.
	Transaction *Blocker `json:"transaction,omitempty"`

	// start is that of the log.
	start int64
	loss  msg.Loss
	// watched reports that all nodes have answered what the member fetches.
	watched bool
	// advances reports that the committed offset has advanced within pollSpan, as far as the coordinator can tell.
	advances bool
	// pastRate is the rate between past commits, also without a member.
	pastRate float64
	// arrived is the records per second that have arrived during the trend. overTrend reports that it has replaced ProducedRate, which
	// otherwise covers only rateSpan.
	arrived   float64
	overTrend bool
	// newCoordinator and fencedReplica are signs of a failover.
	newCoordinator, fencedReplica bool
	// aside reports that the members are not going to read the lag.
	aside bool
	// blocker is the transaction that begins at LastStable, and pending one with an offset that the partition's member needs.
	blocker, pending *Blocker
}

// Values of Reason.
const (
	lagNoOwner       = "no owner"
	lagTransaction   = "open transaction"
	lagPending       = "commit pending"
	lagNotPolling    = "not polling"
	lagNotCommitting = "not committing"
	lagNoHeartbeat   = "no heartbeat"
	lagFailover      = "failover"
	lagRebalancing   = "rebalancing"
	lagBusy          = "busy"
	lagTooSlow       = "too slow"
	lagCatchingUp    = "catching up"
	lagKeepingUp     = "keeping up"
	lagUnclear       = "unclear"
)

const (
	// pollSpan is how long a member may fetch nothing of a partition before it counts as not polling. In that time
	// any client fetches, or waits for records, several times.
	pollSpan = 10 * time.Second
	// commitSpan is how long a member may commit nothing. Clients that commit automatically do so every 5 s.
	commitSpan = 30 * time.Second
)

func newGroupPartition(p msg.GroupProgress, now time.Time) GroupPartition {
	one := GroupPartition{
		Topic: p.Topic, Partition: p.Partition, Committed: p.Committed, End: -1, Lag: -1, Member: p.Member, Client: p.ClientID,
		Host: p.ClientHost, CommittedMillis: Ago(now, p.At), HeardMillis: Ago(now, p.Heard), FetchedMillis: -1, Position: -1,
		CommittedRate: p.Rate, ProducedRate: -1, LastStable: -1, pastRate: p.Rate, loss: p.Loss,
	}
	one.advances = one.committedWithin(pollSpan) && p.Rate != 0
	// The coordinator's rate is that between past commits, however long ago they were.
	switch {
	case p.Member == "":
		one.CommittedRate = -1
	case p.Committed >= 0 && !one.committedWithin(commitSpan):
		one.CommittedRate = 0
	}
	return one
}

func (p *GroupPartition) committedWithin(d time.Duration) bool {
	return p.CommittedMillis >= 0 && p.CommittedMillis <= d.Milliseconds()
}

// reach sets the end of the log, the lag and the loss.
func (p *GroupPartition) reach(log logSpan) {
	p.Lost = p.loss.Total(p.Committed, log.start)
	if p.start, p.End = log.start, log.end; log.end >= 0 {
		p.Lag = msg.Lag(p.Committed, log.start, log.end)
	}
}

// fetched records what the member has fetched of the partition on one node. The latest fetch counts.
func (p *GroupPartition) fetched(r msg.Reader, now time.Time) {
	if since := Ago(now, r.At); p.FetchedMillis < 0 || since < p.FetchedMillis {
		p.FetchedMillis, p.Position = since, r.Offset
	}
}

// situation is what the causes in one partition depend on of the whole group.
type situation struct {
	state string
	trend trend
	// working are the members whose committed offset advances in some partition.
	working map[string]bool
}

// judge sets the reason for the lag. It is the first of these that applies: the partition is assigned to no member, its member waits
// for a transaction, does not fetch, does not commit, or else how its rate compares with that of the producers.
func (p *GroupPartition) judge(s situation) {
	switch {
	case p.Lag < 0:
		p.Why = "the partition has no leader, or its leader did not respond"
		return
	case p.Lag == 0:
		return
	case p.Member == "":
		p.Reason, p.Why = lagNoOwner, p.unowned(s.state)
	case p.waits():
		p.Reason, p.Why, p.Transaction = lagTransaction, p.waiting(), p.blocker
		return
	default:
		if p.Reason, p.Why = p.stalled(s); p.Reason == "" {
			p.Reason, p.Why = p.paced(s.trend)
		} else if p.pending != nil {
			p.Reason, p.Transaction = lagPending, p.pending
			p.Why = fmt.Sprintf("an offset of the group is committed in %s, and counts when that ends; a new member waits for it",
				p.pending)
			return
		}
	}
	if p.blocker != nil && p.reached() <= p.LastStable {
		p.Transaction = p.blocker
		p.Why += fmt.Sprintf("; with read_committed, the records from offset %d on are held back by %s", p.LastStable, p.blocker)
	} else if p.LastStable < 0 && p.Reason == lagNotCommitting {
		p.Why += "; whether it waits for a transaction could not be checked"
	}
}

// reached returns the highest offset that the group is known to have reached.
func (p *GroupPartition) reached() int64 { return max(p.Committed, p.Position, p.start) }

// waits reports whether the member has read all that read_committed permits, and nothing more. Its isolation level is not among
// what a group's coordinator knows, but with read_uncommitted it would be past the last stable offset.
func (p *GroupPartition) waits() bool {
	switch {
	case p.blocker == nil, p.reached() > p.LastStable, p.watched && p.FetchedMillis < 0:
		return false
	case max(p.Committed, p.start) >= p.LastStable:
		return true
	case p.Committed >= 0 && p.Committed == p.LastStable-1 && (p.Position < 0 || p.Position == p.LastStable):
		return true // clients don't commit past the marker of the previous transaction
	}
	return p.Position == p.LastStable && p.FetchedMillis <= commitSpan.Milliseconds()
}

func (p *GroupPartition) waiting() string {
	why := fmt.Sprintf("%s waits for %s: it stands at the last stable offset %d, as consumers with read_committed do", p.owner(), p.blocker,
		p.LastStable)
	if p.FetchedMillis > pollSpan.Milliseconds() {
		why += fmt.Sprintf("; it has not fetched for %s, so it may be stuck as well", span(p.FetchedMillis))
	}
	return why
}

func (p *GroupPartition) unowned(state string) string {
	switch {
	case state == "Empty":
		return "the group has no members; " + p.lastCommit()
	case state != "Stable":
		return fmt.Sprintf("it is not assigned while the group is %s; %s", state, p.lastCommit())
	}
	return "it is assigned to no member: check that they still subscribe to the topic; " + p.lastCommit()
}

func (p *GroupPartition) lastCommit() string {
	if p.Committed < 0 {
		return "no offset is committed"
	}
	return fmt.Sprintf("the last commit is %s old", span(p.CommittedMillis))
}

// silent reports whether the member is known not to fetch the partition.
func (p *GroupPartition) silent() bool {
	return p.watched && (p.FetchedMillis < 0 || p.FetchedMillis > pollSpan.Milliseconds())
}

// stalled returns why the member makes no progress in the partition, or "" if it does.
func (p *GroupPartition) stalled(s situation) (reason, why string) {
	silent := p.silent()
	// After a time without records, the last commit is old through no fault of the member.
	overdue := p.Committed < 0 || !p.committedWithin(commitSpan) && !s.trend.wasLevel
	switch {
	case p.advances, !silent && !overdue: // a slow consumer works on one fetch for long
		return "", ""
	case p.Committed >= 0 && p.Lag == 1 && !silent && (p.Position < 0 || p.Position >= p.End):
		return lagUnclear, fmt.Sprintf("%s has committed all but the last offset, which may be a transaction marker: some clients don't "+
			"commit past those", p.owner())
	}
	switch reason, why = p.cutOff(); {
	case p.HeardMillis < 0 && strings.HasSuffix(s.state, "Rebalance"):
		return lagRebalancing, p.owner() + " has joined the rebalance, and waits for other members"
	case reason != "":
		return reason, p.owner() + " makes no progress: " + why
	case s.working[p.Member]:
		return lagBusy, fmt.Sprintf("%s commits other partitions: it works through those first, or has paused this one; %s", p.owner(),
			p.lastCommit())
	case silent:
		return lagNotPolling, fmt.Sprintf("%s does not poll: it has fetched %s, and its last heartbeat was %s ago; it is busy, stuck, or "+
			"has paused the partition", p.owner(), p.fetches(), span(p.HeardMillis))
	}
	return lagNotCommitting, fmt.Sprintf("%s does not commit: %s%s", p.owner(), p.lastCommit(), p.position())
}

// paced compares the member's rate with that of the producers.
func (p *GroupPartition) paced(t trend) (reason, why string) {
	f := flow{lag: p.Lag, read: p.CommittedRate, arriving: p.ProducedRate, sampled: !p.overTrend}
	if t.grows && f.arriving <= f.read {
		f.arriving = -1 // the rates of one partition say less than the trend of the group
	}
	reason, why = f.judge(t)
	return reason, p.owner() + " " + why
}

func (p *GroupPartition) owner() string {
	if p.Client == "" {
		return p.Member
	}
	return fmt.Sprintf("%s (client %s at %s)", p.Member, p.Client, p.Host)
}

func (p *GroupPartition) fetches() string {
	if p.FetchedMillis < 0 {
		return "nothing of this partition"
	}
	return fmt.Sprintf("nothing of this partition for %s, since it was at offset %d", span(p.FetchedMillis), p.Position)
}

// position says at which offset the member fetches, if that is known.
func (p *GroupPartition) position() string {
	if p.Position < 0 {
		return ""
	}
	return fmt.Sprintf(", while it fetches from offset %d", p.Position)
}

// Ago returns the milliseconds between then and now, or -1 if then is not known.
func Ago(now, then time.Time) int64 {
	if then.IsZero() {
		return -1
	}
	return max(0, now.Sub(then).Milliseconds())
}

// span formats a duration in milliseconds, with a precision that suits its length.
func span(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	switch {
	case ms < 0:
		return "an unknown time"
	case d < 10*time.Second:
		return d.Round(100 * time.Millisecond).String()
	}
	text := d.Round(time.Second).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.Replace(strings.TrimSuffix(text, "0s"), "h0m", "h", 1)
	}
	return text
}
