package brokersim

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// commitNow commits the positions that have changed since the last commit.
func (m *member) commitNow() {
	if m.epoch < 0 || m.late {
		return
	}
	m.commits++
	q := &msg.CommitOffsets{
		Group: m.name, Epoch: m.epoch, MemberID: m.id, InstanceID: m.instance, KnowsEpochs: m.speaks.knowsEpochs(), Retention: -1,
	}
	for _, r := range m.has {
		if r != nil && r.position > r.committed {
			r.committed = r.position
			q.Offsets = append(q.Offsets, msg.CommittedOffset{
				Topic: m.topic.name, Partition: r.partition, Offset: r.position, LeaderEpoch: -1,
				Metadata: fmt.Sprintf("%s/%d", m, m.commits),
			})
		}
	}
	if len(q.Offsets) == 0 {
		return
	}
	if m.o.late && m.random.IntN(4) == 0 {
		m.late = true
		m.in(time.Duration(m.random.Int64N(int64(2*time.Second))), func() { m.sendCommit(q, func() { m.late = false }) })
		return
	}
	m.sendCommit(q, func() {})
}

func (m *member) sendCommit(q *msg.CommitOffsets, over func()) {
	sent := m.book.commits.sent(m, q)
	m.ask(q, requestTimeout, func(by *node, err error) { m.book.commits.answered(m, by, q, sent, err) }, func(err error) {
		over()
		m.committed(q, err)
	})
}

// committed handles the answer to a commit. Offsets that were not committed are part of the next one.
func (m *member) committed(q *msg.CommitOffsets, err error) {
	for i := range q.Offsets {
		o := &q.Offsets[i]
		if r := m.has[o.Partition]; (err != nil || o.Err != nil) && r != nil && r.committed == o.Offset {
			r.committed = -1
		}
		if o.Err != nil && !errors.Is(o.Err, kerr.StaleMemberEpoch) && !errors.Is(o.Err, kerr.IllegalGeneration) {
			m.odd("a commit", o.Err)
		}
	}
	switch {
	case err == nil, m.moved(err):
	case errors.Is(err, kerr.RebalanceInProgress), errors.Is(err, kerr.IllegalGeneration), errors.Is(err, kerr.UnknownMemberID),
		errors.Is(err, kerr.StaleMemberEpoch), errors.Is(err, kerr.GroupIDNotFound):
		// The next heartbeat gets the same error.
	case errors.Is(err, kerr.FencedInstanceID):
		m.fenced()
	default:
		m.odd("a commit", err)
	}
}
