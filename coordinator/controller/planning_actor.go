package controller

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

const (
	// Nodes are asked for their loads every loadInterval, and before anything moves unless that was within freshLoad.
	loadInterval = 25 * time.Second
	freshLoad    = time.Second
	// loadTimeout is how long a plan waits for a node's report.
	loadTimeout = 2 * time.Second
)

// PlannerSpec describes the actor that makes the controller's plans (Options.Planner). A plan for a large cluster takes seconds, in which
// the controller must go on answering heartbeats. at finds the nodes' actors for msg.ReadLoad.
func PlannerSpec(at msg.Locate) actors.Spec {
	return actors.Spec{Name: "planner", New: func() actors.Actor {
		return &plannerActor{at: at, planning: planning{left: map[departure]time.Time{}}}
	}}
}

type plannerActor struct {
	planning
	at msg.Locate
	// poll is the one in progress, or nil. The last one ended at polledAt, and was for these nodes.
	poll     *poll
	polledAt time.Time
	polled   []*metadata.Node
}

// poll collects the loads for a job. As a message, it means that its time is up.
type poll struct {
	job     *job
	missing int
	arrived map[msg.NodeID]msg.NodeLoad
}

// loadResult passes the result of a ReadLoad to the actor.
type loadResult struct {
	poll    *poll
	node    msg.NodeID
	request *msg.ReadLoad
	err     error
}

func (*poll) Bytes() int      { return 0 }
func (loadResult) Bytes() int { return 0 }

func (*plannerActor) Started(*actors.Context) error { return nil }
func (*plannerActor) Idle(*actors.Context)          {}
func (*plannerActor) Stopped(*actors.Context)       {}

// Receive implements actors.Actor.
func (a *plannerActor) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *job:
		a.begin(c, m)
	case loadResult:
		if m.err == nil {
			m.poll.arrived[m.node] = m.request.Load
		}
		m.poll.missing--
		if m.poll.missing == 0 {
			a.endPoll(c, m.poll)
		}
	case *poll:
		a.endPoll(c, m)
	}
}

// begin plans with the known loads if that is enough, as it is for most changes of the metadata.
func (a *plannerActor) begin(c *actors.Context, j *job) {
	a.poll = nil // the controller has given up its job
	age := c.Now().Sub(a.polledAt).Abs()
	if age < loadInterval && !j.requested && !j.dryRun && slices.Equal(a.polled, j.image.Nodes()) {
		a.run(j)
		lacking := slices.ContainsFunc(a.polled, func(n *metadata.Node) bool { return !n.Fenced && !a.answered[n.ID] })
		if age < freshLoad || len(j.plan.Moves) == 0 && !lacking {
			a.reply(c, j)
			return
		}
	}
	a.startPoll(c, j)
}

func (a *plannerActor) startPoll(c *actors.Context, j *job) {
	p, self := &poll{job: j, arrived: map[msg.NodeID]msg.NodeLoad{}}, c.Self()
	for _, n := range j.image.Nodes() {
		q := &msg.ReadLoad{}
		q.Done = func(err error) { _ = self.Post(loadResult{p, n.ID, q, err}) } // fails only if the node stops
		if !n.Fenced && a.at(n.ID, msg.LoadName).Post(q) == nil {
			p.missing++
		}
	}
	a.poll = p
	c.After(loadTimeout, p)
}

func (a *plannerActor) endPoll(c *actors.Context, p *poll) {
	if a.poll != p {
		return
	}
	a.poll, a.polledAt, a.polled = nil, c.Now(), p.job.image.Nodes()
	a.measure(c.Now(), p.job.image, p.arrived)
	a.run(p.job)
	a.reply(c, p.job)
}

func (a *plannerActor) reply(c *actors.Context, j *job) {
	a.noteDepartures(c.Now(), j)
	_ = j.replyTo.Post(j) // a controller that has stopped needs no plan
}
