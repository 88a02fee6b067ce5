package groups

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
)

// nodeStopping ends a session after the requests that are queued for it. It has the effect of a takeover, except that commits are still
// retried: their clients can't go on through another node before they have the response.
type nodeStopping struct {
	// handled is called once, also if the session ends before.
	handled func()
}

func (nodeStopping) Bytes() int     { return 0 }
func (m nodeStopping) Refuse(error) { m.handled() }

// Close ends all sessions, and waits for them until ctx ends. A pull that waits gets its status, as if its wait were over: an error would
// end simple programs. Members stay in their groups until their sessions time out there, so that another node can take them over.
func (g *Groups) Close(ctx context.Context) {
	g.mu.Lock()
	g.closed = true
	all := slices.Collect(maps.Values(g.sessions))
	g.mu.Unlock()
	stopped := make(chan struct{}, len(all))
	for _, s := range all {
		stop := func() { g.o.System.Stop(s.ref, func() { stopped <- struct{}{} }) }
		if s.ref.Post(nodeStopping{stop}) != nil {
			stop()
		}
	}
	for range all {
		select {
		case <-stopped:
		case <-ctx.Done():
		}
	}
}

// Busy reports whether requests wait for coordinators.
func (g *Groups) Busy() bool { return g.retrying.InUse() > 0 || g.coordinating.Load() > 0 }

// StopRetrying makes the requests that wait for a coordinator to return fail at their next attempt.
func (g *Groups) StopRetrying() { g.givingUp.Store(true) }

// watchForStop wraps Options.Coordinate, for Busy and StopRetrying.
func (g *Groups) watchForStop(coordinate func(string, route.Request, func(error))) func(string, route.Request, func(error)) {
	return func(group string, q route.Request, done func(error)) {
		g.coordinating.Add(1)
		coordinate(group, q, func(err error) {
			defer g.coordinating.Add(-1)
			if g.givingUp.Load() && coordinatorMoving(err) {
				err = msg.Errorf(kerr.BrokerNotAvailable,
					"the node is stopping, and can't reach the coordinator of group %s: send the request to another one", group)
			}
			done(err)
		})
	}
}
