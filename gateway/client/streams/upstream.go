package streams

import (
	"context"

	"github.com/troupe/troupe/gateway/client"
)

// A repartition topic may look empty while records are on their way: in the inputs of the tasks before it, in a transaction, or in a
// fetch. An instance knows those that pass through itself, so a task can wait for them before it goes on with another input. With
// watermarks, it waits for the records of all instances instead.

// noHorizon is after all event times.
const noHorizon = lastTime + 1

// updateHorizons takes the time of an input's latest record for the earliest of those that follow.
func (s *session) updateHorizons() {
	if len(s.awaited) == 0 {
		return
	}
	byPart := map[*part]int64{}
	for _, p := range s.parts {
		byPart[p] = noHorizon
	}
	for _, t := range s.tasks {
		for _, in := range t.inputs {
			if !in.isExhausted(s.now) {
				byPart[t.part] = min(byPart[t.part], in.time)
			}
		}
	}
	for _, t := range s.tasks {
		for _, in := range t.inputs {
			in.horizon = noHorizon
			for _, p := range t.part.feeders[in.source] {
				in.horizon = min(in.horizon, byPart[p])
			}
		}
	}
}

// findAwaited chooses the inputs for which it matters that records are on their way, since following those costs a future for each.
func (s *session) findAwaited() {
	s.awaited = map[string][]*input{}
	for _, t := range s.tasks {
		for _, in := range t.inputs {
			if s.watermarks || t.part.feeders[in.source] == nil || len(t.inputs) == 1 && !t.part.repartitions {
				continue
			}
			if s.awaited[in.Topic] == nil {
				s.awaited[in.Topic] = make([]*input, t.partitions)
			}
			s.awaited[in.Topic][in.Partition] = in
		}
	}
}

// sendAndFollow is output.send, and tells an awaited input of its record.
func (s *session) sendAndFollow(ctx context.Context, m client.Message, wantsFuture bool) (_ *client.Future, err error) {
	if inputs := s.awaited[m.Topic]; inputs != nil && m.Key != nil {
		if in := inputs[client.ByKey(&client.Message{Key: m.Key}, len(inputs))]; in != nil {
			in.sent, err = s.output.send(ctx, &m, s.now, true)
			return in.sent, err
		}
	}
	return s.output.send(ctx, &m, s.now, wantsFuture)
}

// noteWritten takes over the offsets of the records that a commit has written to awaited inputs.
func (s *session) noteWritten() error {
	for _, inputs := range s.awaited {
		for _, in := range inputs {
			if in == nil || in.sent == nil {
				continue
			}
			ack, err := in.sent.Wait(s.output.lasting)
			if err != nil {
				return sendError{err}
			}
			if in.sent = nil; ack.Partition == in.Partition { // the topic may have got more partitions
				in.written = ack.Offset + 1
			}
		}
	}
	return nil
}
