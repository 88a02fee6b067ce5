package groups

import (
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/quota"
)

// checkQuota returns member.Throttled while the client's quota is overdrawn.
func (s *session) checkQuota() error {
	pause := s.g.o.Quotas.Pause(s.payer, quota.Consumed)
	if pause == 0 {
		return nil
	}
	s.g.o.Activity.Caller(s.from.Client, s.latestReply).Throttled(s.g.o.Clock.Now(), pause)
	return member.Throttled(pause)
}

// holdBack fails a read in the background if the quota has been overdrawn since it began.
func (s *session) holdBack(m *fetchedElsewhere) {
	if m.Size() == 0 || m.waiting.prepaid {
		return
	}
	if err := s.checkQuota(); err != nil {
		s.heldBack[m.waiting.fetch.Partition], m.Err = m.Size(), err
	}
}

// prepayHeldBack pays in advance for a fetch that repeats one that was held back, and reports whether it did. Otherwise the partitions of
// this node would always use up the quota before those of others respond.
func (s *session) prepayHeldBack(f *member.Fetch) bool {
	size, repeats := s.heldBack[f.Partition]
	if !repeats || f.MaxBytes == 0 {
		return false
	}
	delete(s.heldBack, f.Partition)
	s.prepay(min(size, f.MaxBytes)) // the member may want only a part of a large batch
	return true
}

// prepay has at least that many bytes charged for the next deliveries.
func (s *session) prepay(bytes int) {
	s.g.o.Quotas.Charge(s.payer, quota.Consumed, float64(bytes-s.prepaid))
	s.prepaid = max(s.prepaid, bytes)
}

// charge charges a delivery, as far as it is not prepaid.
func (s *session) charge(bytes int) {
	s.prepay(bytes)
	s.prepaid -= bytes
}
