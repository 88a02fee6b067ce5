package explain

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/wording"
)

// Values of Reason that only share groups have.
const (
	lagDeadLetters = "dead letters failing"
	lagStalled     = "stalled"
	lagRetrying    = "retrying"
	lagKeyOrder    = "key order"
)

// judge sets the reasons of the partitions, and the verdict. read is the records that the group finishes per second.
func (q *Queue) judge(t trend, read float64) {
	v := &Verdict{Lag: q.Total.Lag, CommittedRate: read, ProducedRate: -1}
	var stuck *QueuePartition
	for i := range q.Partitions {
		p := &q.Partitions[i]
		if p.Lag < 0 {
			v.Unknown++
		}
		p.judge(q.Members+q.Workers > 0)
		p.Reason, p.Why = q.fullDisk.ofPartition(p.Reason, p.Why)
		if (p.Reason == lagDeadLetters || p.Reason == lagStalled || p.Reason == lagTransaction) && p.isWorseThan(stuck) {
			stuck = p
		}
	}
	switch q.Verdict = v; {
	case len(q.Partitions) == 0 && !q.Partial:
		v.Reason, v.Why = lagUnknown, "has not read any partition yet"
	case stuck != nil:
		v.Reason, v.Transaction, v.Problem = stuck.Reason, stuck.blocker, stuck.Reason != lagTransaction || t.grows || t.stands
		v.Why = fmt.Sprintf("is held up in %s:%d: %s", stuck.Topic, stuck.Partition, stuck.Why)
	case v.Lag == 0 && (v.Unknown > 0 || q.Partial):
		v.Reason, v.Why = lagUnknown, "has a lag that is not known"
	case v.Lag == 0:
		v.Reason, v.Why = lagNone, "has no lag"
	case q.Members+q.Workers == 0:
		v.Reason, v.Why, v.Problem = lagNoOwner, "has no workers: start one", true
	default:
		v.Reason, v.Why, v.Problem = q.Total.judge(t, read)
	}
	q.fullDisk.correct(v)
	q.nameBlockedKeys()
	q.warnOfRetention()
	if v.Unknown > 0 {
		v.Why += fmt.Sprintf("; no leader responded for %s", wording.Counted(v.Unknown, "partition"))
	}
	if q.Partial {
		v.Why += "; the figures leave out topics that you have no permission to describe"
	}
}

// nameBlockedKeys adds each partition's to its sentence, and the worst to the verdict, if key order is the trouble or the key has failed.
func (q *Queue) nameBlockedKeys() {
	most, worst := 0, ""
	for i := range q.Partitions {
		p := &q.Partitions[i]
		b := p.BlockedKey
		if b == nil || p.Why == "" || b.Failures == 0 && p.Reason != lagKeyOrder && p.Reason != lagStalled {
			continue
		}
		key := "one key"
		if b.Key != "" {
			key = "the key " + b.Key
		}
		text := fmt.Sprintf("; %s has %s behind offset %d of %s:%d", key, wording.Counted(b.Behind, "record"),
			b.Offset, p.Topic, p.Partition)
		if b.Failures > 0 {
			text += ", which has failed " + wording.Counted(b.Failures, "time")
		}
		p.Why += text
		if b.Behind > most {
			most, worst = b.Behind, text
		}
	}
	q.Verdict.Why += worst
}

func (q *Queue) warnOfRetention() {
	v := q.Verdict
	if at := slices.IndexFunc(q.Partitions, func(p QueuePartition) bool { return p.Expiring > 0 }); at >= 0 {
		v.Problem = true
		v.Why += fmt.Sprintf("; retention will soon delete about %s: raise that of %s",
			wording.Counted(q.Total.Expiring, "unfinished record"), q.Partitions[at].Topic)
	}
	v.Lost = q.Total.Lost
	v.Why += LossClause(v.Lost)
}

// isWorseThan puts what the leader has reported before transactions, which end by themselves. other may be nil.
func (p *QueuePartition) isWorseThan(other *QueuePartition) bool {
	if other == nil || (p.problem == "") != (other.problem == "") {
		return other == nil || p.problem != ""
	}
	return p.Lag > other.Lag
}

func (p *QueuePartition) judge(hasWorkers bool) {
	switch {
	case p.Lag == 0:
	case p.problem != "" && p.Dying > 0:
		p.Reason, p.Why = lagDeadLetters, p.problem
	case p.problem != "":
		p.Reason, p.Why = lagStalled, p.problem
	case p.Lag < 0:
	case !hasWorkers:
		p.Reason, p.Why = lagNoOwner, "the group has no workers"
	case p.blocker != nil:
		p.Reason, p.Why = lagTransaction, fmt.Sprintf("it waits for %s, as the group has read_committed", p.blocker)
	default:
		p.Reason, p.Why = p.mainState()
	}
}

// mainState names the state that most unfinished records are in.
func (c QueueCounts) mainState() (reason, why string) {
	switch max(c.Waiting, c.Blocked, c.Retrying, c.Locked+c.Dying) {
	case c.Blocked:
		return lagKeyOrder, wording.Counted(int(c.Blocked), "record") + " behind earlier ones with the same key"
	case c.Retrying:
		return lagRetrying, wording.Counted(int(c.Retrying), "record") + " in backoff after a failed delivery"
	case c.Waiting:
		return lagBusy, wording.Counted(int(c.Waiting), "record") + " waiting for a free worker"
	}
	return lagKeepingUp, wording.Counted(int(c.Locked+c.Dying), "record") + " in progress"
}

// judge gives the verdict on a group that has workers and a lag. The sentence lacks its subject.
func (c QueueCounts) judge(t trend, read float64) (reason, why string, problem bool) {
	reason, why = c.mainState()
	switch {
	case reason == lagKeyOrder:
		return reason, "has " + why + ": more workers don't help, as each key has one record in progress at a time", t.grows || t.stands
	case reason == lagRetrying:
		return reason, "has " + why, t.grows
	case reason == lagKeepingUp:
		return reason, "keeps up, with " + why, false
	case t.shrinks:
		return lagCatchingUp, fmt.Sprintf("catches up: it finishes %s records/s, and has %s", rate(read), why), false
	case flow{lag: c.Waiting, read: read}.uncommitted():
		return lagKeepingUp, fmt.Sprintf("keeps up: it finishes %s records/s, and has %s", rate(read), why), false
	case c.Locked == 0 && read == 0 && (t.stands || t.grows):
		return lagNotPolling, "has " + why + ", and its workers take none: they are stuck or paused, or read other topics", true
	case t.grows:
		return lagTooSlow, fmt.Sprintf("falls behind: it finishes %s records/s, and its lag grows by %s/s; add workers", rate(read),
			rate(t.slope)), true
	}
	return reason, "has " + why, false
}
