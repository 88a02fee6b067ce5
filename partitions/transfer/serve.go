package transfer

import (
	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// server is the actor that reads pieces of offered files, one after the other.
type server struct{ *Node }

var _ actors.Actor = (*server)(nil)

func (s *server) Started(*actors.Context) error { return nil }
func (s *server) Idle(*actors.Context)          {}
func (s *server) Stopped(*actors.Context)       {}

// Receive serves a request, once the node's limit allows it.
func (s *server) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *Received:
		if q, ok := m.Message.(PieceRequest); ok {
			if wait := s.Reserve(c.Now(), int(q.Count)); wait > 0 {
				c.After(wait, delayedRequest{m})
				return
			}
		}
		s.answer(c, m)
	case delayedRequest:
		s.answer(c, m.Received)
	}
}

// delayedRequest is a request that has waited for the limit.
type delayedRequest struct{ *Received }

func (s *server) answer(c *actors.Context, m *Received) {
	var response Message
	switch q := m.Message.(type) {
	case PieceRequest:
		response = s.readPiece(c, m, q)
	case PieceRefused:
		response = s.verifyFile(c, m, q)
	}
	if response != nil {
		s.Send(m.From, m.ID, response) // a piece that does not fit into the link's queue is requested again
	}
}

// readPiece returns nil for a request that only keeps the offer open.
func (s *server) readPiece(c *actors.Context, m *Received, q PieceRequest) Message {
	o := s.useOffer(offerKey{m.ID, q.Snapshot}, m.From, q.File, q.Offset, c.Now())
	if o == nil {
		return PieceUnavailable{q.Snapshot}
	}
	if q.Count == 0 {
		return nil
	}
	data := make([]byte, q.Count)
	if err := o.ReadAt(data, q.File, q.Offset); err != nil {
		c.Log().Warn().Err(err).Int32("to", m.From).Msg("a piece of a file could not be read for another node")
		_ = o.Verify(q.File) // notifies the partition if the file is damaged
		return PieceUnavailable{q.Snapshot}
	}
	return PieceData{Snapshot: q.Snapshot, File: q.File, Offset: q.Offset, Data: data}
}

// verifyFile returns nil unless the offer is closed.
func (s *server) verifyFile(c *actors.Context, m *Received, q PieceRefused) Message {
	o := s.useOffer(offerKey{m.ID, q.Snapshot}, m.From, q.File, 0, c.Now())
	if o == nil {
		return PieceUnavailable{q.Snapshot}
	}
	// Verify notifies the partition of damage that it finds, as readers do.
	err := o.Verify(q.File)
	c.Log().Warn().Err(err).Int32("to", m.From).Uint64("file", q.File).Msg("a file that was sent to another node was rejected there")
	return nil
}
