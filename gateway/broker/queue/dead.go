package queue

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

const (
	// MaxReasonBytes is how much is kept of a reason.
	MaxReasonBytes = 1 << 10
	// keptReasons bounds their memory while dead letters can't be written. Further ones get the standard text.
	keptReasons = 1024
)

// The headers of a dead letter (KIP-1191), which all begin with LetterHeaders. Their values are text.
const (
	LetterHeaders    = "__dlq.errors."
	TopicHeader      = LetterHeaders + "topic"
	PartitionHeader  = LetterHeaders + "partition"
	OffsetHeader     = LetterHeaders + "offset"
	GroupHeader      = LetterHeaders + "group"
	DeliveriesHeader = LetterHeaders + "delivery.count"
	ReasonHeader     = LetterHeaders + "message"
)

// Dying is a record that is given up, and needs a dead letter.
type Dying struct {
	Offset     int64
	Deliveries int
	Reason     string
}

// Headers returns the names and values of the headers that the dead letter gets.
func (d Dying) Headers(group, topic string, partition int32) [][2]string {
	return [][2]string{
		{TopicHeader, topic}, {PartitionHeader, strconv.Itoa(int(partition))}, {OffsetHeader, strconv.FormatInt(d.Offset, 10)},
		{GroupHeader, group}, {DeliveriesHeader, strconv.Itoa(d.Deliveries)}, {ReasonHeader, d.Reason},
	}
}

func (q *Queue) giveUp(e *entry, why phase) {
	q.noteChange(e)
	if q.settings.DeadLetters {
		q.set(e, why, 0)
		return
	}
	q.tally.Dropped++
	q.totals.Dropped++
	q.set(e, finished, 0)
}

func (q *Queue) keepReason(offset int64, reason string) {
	if reason != "" && len(q.reasons) < keptReasons {
		q.reasons[offset] = strings.ToValidUTF8(strings.Clone(reason[:min(len(reason), MaxReasonBytes)]), "")
	}
}

// dropDying finishes the dying records of a group that has no dead letters any more.
func (q *Queue) dropDying() {
	if q.settings.DeadLetters || q.Counts().Dying == 0 {
		return
	}
	for e := range q.all(dyingPhases) {
		q.giveUp(e, e.phase)
	}
	clear(q.reasons)
	q.tidy()
}

// Dying returns the first n dying records.
func (q *Queue) Dying(n int) (all []Dying) {
	for e := range q.all(dyingPhases) {
		if len(all) == n {
			break
		}
		switch e.phase {
		case rejected:
			all = append(all, Dying{e.offset, int(e.deliveries), cmp.Or(q.reasons[e.offset], "rejected by a member of the group")})
		case exhausted:
			all = append(all, Dying{e.offset, int(e.deliveries), cmp.Or(q.reasons[e.offset], "the delivery limit was reached")})
		}
	}
	return all
}

// Archive finishes dying records whose dead letters are durable.
func (q *Queue) Archive(written []Dying) {
	for _, d := range written {
		if e := q.find(d.Offset); e != nil && e.phase >= rejected {
			q.tally.DeadLettered++
			q.totals.DeadLettered++
			delete(q.reasons, d.Offset)
			q.set(e, finished, 0)
		}
	}
	q.tidy()
}

// CanReopen reports whether offsets may be reopened now: the queue has room, and none of their records is still dying.
func (q *Queue) CanReopen(offsets []int64) bool {
	more := 0
	for _, offset := range offsets {
		if e := q.find(offset); e != nil && e.phase >= rejected {
			return false
		} else if e == nil && offset < q.next {
			more++
		}
	}
	return more == 0 || q.unfinished+more <= maxUnfinished+leastRoom
}

// IsUnfinished reports whether a record has been read from the log, and is not finished.
func (q *Queue) IsUnfinished(offset int64) bool { return q.find(offset) != nil }

// Reopen has a finished record delivered again, with all its attempts, after CanReopen. It does nothing for one that is still to be
// delivered. With key order the record comes after those of its key that have been read.
func (q *Queue) Reopen(offset int64, key Key) {
	if b := q.backlogs.byKey[key]; offset >= q.next || q.find(offset) != nil || b != nil && offset >= b.first {
		return
	}
	e := q.admit(entry{offset: offset, key: key, phase: ready, postponed: uint32(min(q.next-offset, math.MaxUint32))})
	q.noteChange(e)
	q.fillVacancy(key)
	q.touched = max(q.touched, offset+1)
	if e.phase == blocked {
		q.touched = q.next // so that the records before it are restored with it
	}
}
