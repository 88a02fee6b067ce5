package statelog

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// findReplica looks up the replica. It is a different one if the partition was removed from this node and returned
// later.
func (a *actor) findReplica() {
	if log, here := a.Directory.Partition(a.ID); here {
		a.log = log
	}
}

// state returns the log's current state.
func (a *actor) state() *msg.State {
	if a.log == nil {
		return &msg.State{Leader: msg.NoNode, Epoch: -1}
	}
	return a.log.View().State()
}

// leads reports whether the replica on this node leads, in the epoch that the actor knows.
func (a *actor) leads(s *msg.State) bool {
	return s.Leads(a.Node) && s.Err == nil && (a.phase == inactive || s.Epoch == a.epoch)
}

// followLeader checks who leads the log, and starts or stops coordinating accordingly.
func (a *actor) followLeader(c *actors.Context) {
	a.findReplica()
	state := a.state()
	if a.phase != inactive && !a.leads(state) {
		c.Log().Info().Int32("epoch", a.epoch).Msg("no longer coordinates " + a.States)
		a.stopCoordinating(msg.Errorf(kerr.NotCoordinator, "node %d no longer leads partition %d of %s: look up %s",
			a.Node, a.ID.Partition, a.Topic, a.Coordinator))
	}
	if a.phase == inactive && a.leads(state) && !c.Now().Before(a.notBefore) {
		a.phase, a.epoch = loading, state.Epoch
		a.startLoading(c, state)
	}
	a.waitForLog(c, state)
}

// stopCoordinating stops coordinating, and answers everything in flight with err. A nil err means that this node will
// load the log again and continue to coordinate.
func (a *actor) stopCoordinating(err error) {
	if err == nil {
		err = msg.Errorf(kerr.CoordinatorLoadInProgress, "partition %d of %s is read again: try again", a.ID.Partition, a.Topic)
	}
	if a.phase == serving {
		a.core.Stop(err)
		a.waiting.add(a.core.TakeEffects())
	}
	answers := a.waiting.Answers
	if a.inFlight != nil {
		answers = append(a.inFlight.Answers, answers...)
	}
	a.phase, a.core, a.waiting, a.inFlight = inactive, nil, round{}, nil
	for _, answer := range answers {
		answer.Request.Answer(err)
	}
}

// waitForLog leaves a waiter at the log that is woken when leadership changes, unless there is one.
func (a *actor) waitForLog(c *actors.Context, s *msg.State) {
	if a.waiter != nil && !a.waiter.Expired() {
		return
	}
	if s.Epoch == a.waitedEpoch && !a.mayWaitAgain {
		c.After(recheckDelay, recheckLog)
		return
	}
	if a.waitedEpoch, a.mayWaitAgain = s.Epoch, false; a.log == nil {
		c.After(recheckDelay, recheckLog)
		return
	}
	a.waiter = &msg.Alarm{To: a.self, With: logChanged}
	if err := a.log.Post(&msg.Wait{Offset: unreachableOffset, Epoch: s.Epoch, Waiter: a.waiter}); err != nil {
		a.waiter = nil
		c.After(recheckDelay, recheckLog)
	}
}

// unreachableOffset is an offset that no log reaches.
const unreachableOffset = 1<<63 - 1
