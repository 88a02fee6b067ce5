package controller

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// member is the part of the actor's state that keeps the node in the cluster: it registers the node with the leading
// controller and renews its lease.
type member struct {
	// requestedFrom is the node that was asked for the registration, at requestedAt. NoNode means that none was asked.
	requestedFrom msg.NodeID
	requestedAt   time.Time
	// unknown is set if the leader doesn't know this node, even if the local image has it.
	unknown bool
	// refusal is the text of the last refusal.
	refusal string
	// unapplied is the oldest answer to a heartbeat whose offset the image has not reached, or nil.
	unapplied *heartbeatResult
}

// heartbeatDue is the message that makes the actor renew the lease.
type heartbeatDue struct{}

func (heartbeatDue) Bytes() int { return 0 }

// registerResult passes the result of a RegisterNode to the actor, heartbeatResult that of a Heartbeat.
type (
	registerResult  struct{ err error }
	heartbeatResult struct {
		err error
		// sent is when the heartbeat was sent. applied includes all that was committed by then, unless it is 0.
		sent    time.Time
		applied int64
	}
)

func (registerResult) Bytes() int  { return 0 }
func (heartbeatResult) Bytes() int { return 0 }

// remoteController returns the address of the leading controller, if that is on another node.
func (a *actor) remoteController() (msg.Target, bool) {
	leader := a.core.leader
	if a.Peers == nil || leader == msg.NoNode || leader == a.Node.ID {
		return nil, false
	}
	return a.Peers(leader), true
}

// register asks the leading controller to register this node, until the image has the registration. It retries after
// two heartbeat intervals without an answer, after retryAfter on an error, and at once if the leader changes.
func (a *actor) register(c *actors.Context) {
	leader, ok := a.remoteController()
	if !ok || a.core.stopping || a.core.hasRegistration() && !a.member.unknown {
		return
	}
	if a.member.requestedFrom == a.core.leader && c.Now().Sub(a.member.requestedAt) < 2*a.core.settings.HeartbeatInterval {
		return
	}
	a.member.requestedFrom, a.member.requestedAt = a.core.leader, c.Now()
	self := a.self
	q := &msg.RegisterNode{Node: a.Node, Completion: msg.Completion{Done: func(err error) { _ = self.Post(registerResult{err}) }}}
	if err := leader.Post(q); err != nil {
		a.finishRegistration(c, err)
	}
}

// retryAfter is the delay before a registration that failed is tried again. The leader may just have been elected.
const retryAfter = 200 * time.Millisecond

// sendHeartbeat renews the lease and schedules the next renewal.
func (a *actor) sendHeartbeat(c *actors.Context) {
	c.After(a.core.settings.HeartbeatInterval, heartbeatDue{})
	if a.Confirmed != nil && a.knowsAllCommits(c.Now()) {
		a.Confirmed(c.Now())
	}
	if a.Stuck != nil {
		a.Stuck(a.imageIsStuck(c.Now(), a.core.settings.SessionTimeout))
	}
	if a.core.image.Level() < metadata.ServingLevel {
		return // the node has to be fenced, or older nodes would direct their clients to it
	}
	leader, ok := a.remoteController()
	if !ok || a.core.stopping || !a.core.hasRegistration() || a.imageIsStuck(c.Now(), 2*a.core.settings.HeartbeatInterval) {
		return
	}
	self, sent := a.self, c.Now()
	var q *msg.Heartbeat
	q = a.newHeartbeat(func(err error) { _ = self.Post(heartbeatResult{err, sent, q.Slot().Applied}) })
	// If this heartbeat is lost, the next one renews the lease.
	_ = leader.Post(q)
}

// knowsAllCommits reports whether this node leads the log, so that no other can commit, and has applied all that is committed.
func (a *actor) knowsAllCommits(now time.Time) bool {
	s := a.Log.View().State()
	return s.ServesAsLeader(a.Node.ID, now) && (*a.published).Offset()+1 >= s.HighWatermark
}

// confirm reports the time of an answered heartbeat once the image has reached the answer's offset.
func (a *actor) confirm() {
	if r := a.member.unapplied; r != nil && (*a.published).Offset() >= r.applied {
		a.member.unapplied = nil
		a.Confirmed(r.sent)
	}
}

func (a *actor) newHeartbeat(done func(error)) *msg.Heartbeat {
	return &msg.Heartbeat{
		Completion: msg.Completion{Done: done}, Node: a.Node.ID, Incarnation: a.Node.Incarnation, Applied: a.core.image.Offset(),
		Memory: a.Memory,
	}
}

// reportRefusal logs and reports why the cluster refuses this node, once for each reason.
func (a *actor) reportRefusal(c *actors.Context, err error) {
	for _, final := range []error{kerr.UnsupportedVersion, kerr.BrokerIDNotRegistered, kerr.DuplicateBrokerRegistration,
		kerr.StaleBrokerEpoch, kerr.InvalidRequest} {
		if !errors.Is(err, final) || err.Error() == a.member.refusal {
			continue
		}
		a.member.refusal = err.Error()
		c.Log().Error().Err(err).Msg("the cluster rejects this node")
		if a.Refused != nil {
			a.Refused(err)
		}
	}
}

// finishRegistration handles the result of a RegisterNode.
func (a *actor) finishRegistration(c *actors.Context, err error) {
	if err == nil {
		a.member.unknown = false
		return
	}
	a.reportRefusal(c, err)
	a.member.requestedAt = c.Now().Add(retryAfter - 2*a.core.settings.HeartbeatInterval)
	c.After(retryAfter, logChanged)
}

// finishHeartbeat handles the result of a Heartbeat.
func (a *actor) finishHeartbeat(c *actors.Context, r heartbeatResult) {
	if r.err == nil && r.applied > 0 && a.Confirmed != nil && a.member.unapplied == nil {
		a.member.unapplied = &r
	}
	switch err := r.err; {
	case errors.Is(err, kerr.BrokerIDNotRegistered):
		a.member.unknown = true
	case err == nil && a.Renewed != nil:
		a.Renewed(c.Now())
	default:
		a.reportRefusal(c, err)
	}
}

// stopNode informs the leading controller that this node is stopping.
func (a *actor) stopNode(q *msg.StopNode) {
	a.core.stopping = true
	if a.core.leads {
		heartbeat := a.newHeartbeat(q.Answer)
		heartbeat.Stopping = true
		a.core.enqueue(heartbeat)
		return
	}
	leader, ok := a.remoteController()
	if !ok {
		q.Answer(msg.Errorf(kerr.NotController, "telling the cluster that node %d stops: nobody leads the metadata log", a.Node.ID))
		return
	}
	self := a.self
	heartbeat := a.newHeartbeat(func(err error) {
		if self.Post(stopResult{q, err}) != nil {
			q.Answer(err)
		}
	})
	heartbeat.Stopping = true
	if err := leader.Post(heartbeat); err != nil {
		q.Answer(controllerError(err))
	}
}

// stopResult passes the result of the last Heartbeat to the actor.
type stopResult struct {
	request *msg.StopNode
	err     error
}

func (stopResult) Bytes() int { return 0 }
