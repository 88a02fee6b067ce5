package client

import (
	"slices"

	"github.com/troupe/troupe/gateway/broker/model"
)

// revokePartitions begins to give up the partitions that the coordinator revokes. Pulls go on meanwhile.
func (s *natsGroupSession) revokePartitions(status *model.Status) {
	s.mu.Lock()
	for _, tp := range decodePartitions(status.Revoking) {
		if _, assigned := s.nextOffsets[tp]; assigned {
			// The position is past messages that are dropped now. Another node must not continue there if the partition comes back.
			s.revoking[tp], s.nextOffsets[tp] = true, -1
			delete(s.moved, tp)
		} else if !slices.Contains(s.givenUp, tp) {
			s.givenUp = append(s.givenUp, tp)
		}
	}
	s.mu.Unlock()
	s.finishRevocation()
}

// finishRevocation gives up the revoked partitions if they are drained, and meanwhile keeps showing that the member is alive.
func (s *natsGroupSession) finishRevocation() {
	s.mu.Lock()
	revoked := sortedPartitions(s.revoking)
	s.mu.Unlock()
	if len(revoked) == 0 || s.cfg.drain != nil && !s.cfg.drain(revoked) {
		return
	}
	s.notify(s.listener.partitionsRevoked, revoked)
	s.mu.Lock()
	for _, tp := range revoked {
		s.removePartition(tp)
	}
	s.mu.Unlock()
	s.givenUp = append(s.givenUp, revoked...)
}
