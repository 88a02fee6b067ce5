package consume

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// subjectUse says what a subject's client needs, and whether this node can provide it.
type subjectUse int8

const (
	needsNoLeader subjectUse = iota
	leaderMissing
	leaderReached
)

// JudgeStranded returns a function for one round of broker.WatchCutOff. That reports whether a client with these subjects needs leaders or
// coordinators, and this node reaches none of them.
func (c *Consumers) JudgeStranded() func(subjects []string) bool {
	uses := map[string]subjectUse{}
	return func(subjects []string) bool {
		best := needsNoLeader
		for _, subject := range subjects {
			if _, known := uses[subject]; !known {
				uses[subject] = c.useOf(subject)
			}
			best = max(best, uses[subject])
		}
		return best == leaderMissing
	}
}

func (c *Consumers) useOf(subject string) subjectUse {
	b, address, reached := c.o.Broker, protocol.Parse(subject), false
	if address.Kind == protocol.Nothing {
		address = protocol.Parse(strings.TrimSuffix(subject, ".fetch")) // Parse does not know LeaderFetchSubject
	}
	switch {
	case address.Topic != "":
		reached = b.ReachesLeader(address.Topic, address.Partition)
	case address.Kind == protocol.GroupRequest:
		reached = b.ReachesCoordinator(address.Group)
	case subject == protocol.TailSubject("*") || subject == protocol.ASCIITailSubject("*"):
		isServed := func(t *metadata.Topic) bool { return !t.Internal && b.ReachesLeader(t.Name, -1) }
		reached = slices.ContainsFunc(c.o.Image().Topics(), isServed)
	default:
		return needsNoLeader
	}
	if reached {
		return leaderReached
	}
	return leaderMissing
}
