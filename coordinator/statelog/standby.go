package statelog

import (
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// handOverInterval is how often a standby checks whether the replica on its node leads.
const handOverInterval = time.Second

// standby takes the place of a coordinator whose assertion has failed. It rejects all requests. Only the leader of the log
// can coordinate, so it hands that leadership over whenever this node has it. The replica itself continues as a follower.
type standby struct {
	Options
	failure error
}

func (s *standby) Started(c *actors.Context) error {
	s.handOver(c)
	return nil
}

func (s *standby) Receive(c *actors.Context, m msg.Message) {
	if q, ok := m.(Request); ok {
		q.Answer(msg.Errorf(kerr.NotCoordinator, "the coordinator of partition %d of %s on node %d is stopped: %v: look up %s",
			s.ID.Partition, s.Topic, s.Node, s.failure, s.Coordinator))
	} else if _, due := m.(handOverDue); due {
		s.handOver(c)
	}
}

func (*standby) Idle(*actors.Context)    {}
func (*standby) Stopped(*actors.Context) {}

type handOverDue struct{}

func (handOverDue) Bytes() int { return 0 }

func (s *standby) handOver(c *actors.Context) {
	c.After(handOverInterval, handOverDue{})
	if log, here := s.Directory.Partition(s.ID); here && log.View().State().Role == msg.Leader {
		_ = log.Post(&msg.Transfer{To: msg.NoNode, Completion: msg.Completion{Done: func(error) {}}}) // the next check repeats it
	}
}

// LogState implements actors.StateLogger.
func (a *actor) LogState(e *zerolog.Event) {
	e.Str("topic", a.Topic).Int32("partition", a.ID.Partition).Bool("serving", a.phase == serving).Int32("epoch", a.epoch).
		Int("loads", a.loads).Int64("loaded_to", a.next).Int64("load_end", a.end).Int("unreadable", a.unreadable).
		Bool("in_flight", a.inFlight != nil).Int("waiting_records", len(a.waiting.Records)).Int("waiting_answers", len(a.waiting.Answers))
	if a.core != nil {
		e.Int(a.States, a.core.Count())
	}
}
