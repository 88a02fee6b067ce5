package member

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
)

// revoke starts to give up a partition. If the client does not know that it has it, this is done immediately.
func (m *Member) revoke(p *partition) {
	p.revoking, p.revokedAt = true, m.now
	m.forgetFetch(p)
	if !p.assignmentSent {
		m.giveUp(p)
	}
	m.changed = true
}

// giveUpRevoked gives up the revoked partitions that the client has finished with. A managed client names them. Any other shows it by
// its next pull or push (restart), or by acknowledging or committing their records.
func (m *Member) giveUpRevoked(named []model.Partitions, restart bool) {
	var gone []*partition
	for _, p := range m.partitions {
		if p.revoking && p.revocationSent && !m.settings.Managed && (restart || m.settings.Proxied || !m.isInHand(p)) {
			gone = append(gone, p)
		}
	}
	for _, at := range placesOf(named) {
		if p := m.partition(at); p != nil && p.revoking && m.settings.Managed {
			gone = append(gone, p)
		}
	}
	for _, p := range gone {
		m.giveUp(p)
	}
}

// isInHand reports whether the client has records of a partition that it has neither acknowledged nor committed.
func (m *Member) isInHand(p *partition) bool {
	return slices.ContainsFunc(m.unacknowledged, func(s sent) bool { return s.partition == p && s.next > p.committed })
}

// giveUpAt returns when a revoked partition is given up though its client has not finished, or zero. That is before the rebalance timeout,
// at which the coordinator would remove the whole member.
func (m *Member) giveUpAt(p *partition) time.Time {
	if !p.revoking || m.settings.Managed {
		return time.Time{}
	}
	return p.revokedAt.Add(m.rebalanceTimeout() * 9 / 10)
}

// giveUpOverdue gives up the partitions whose time is over.
func (m *Member) giveUpOverdue() {
	for i := len(m.partitions) - 1; i >= 0; i-- {
		p := m.partitions[i]
		if at := m.giveUpAt(p); !at.IsZero() && !m.now.Before(at) {
			m.reportLost(p)
			m.giveUp(p)
		}
	}
}

// giveUp gives up a partition, and sends a heartbeat immediately.
func (m *Member) giveUp(p *partition) {
	m.removePartition(p)
	m.heartbeatAt = immediately
}

// leftOut are the partitions that the member has lost with uncommitted records, since its last commit.
type leftOut struct {
	first Place
	count int
}

// noteLeftOut is called before a partition is removed.
func (m *Member) noteLeftOut(p *partition) {
	if p.done <= p.committed && !m.isInHand(p) {
		return
	}
	if m.leftOut.count == 0 {
		m.leftOut.first = p.place
	}
	m.leftOut.count++
}

// warning is for a commit of all that was acknowledged. It is empty if that leaves nothing out.
func (l leftOut) warning() string {
	if l.count == 0 {
		return ""
	}
	return fmt.Sprintf("did not commit the records of %d of the partitions, such as partition %d of %s: the member has lost them, so "+
		"their next owner gets those records again", l.count, l.first.Partition, l.first.Topic)
}
