package node

import (
	"fmt"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/controller"
)

// startPlanner starts the actor that reports this node's load, and returns the one that plans for its controller.
func (n *Node) startPlanner() (msg.Target, error) {
	if _, err := n.actors.system.Spawn(actors.Spec{Name: msg.LoadName, New: func() actors.Actor { return loadReporter{n} }}); err != nil {
		return nil, fmt.Errorf("starting the reporter of the node's load: %w", err)
	}
	planner, err := n.actors.system.Spawn(controller.PlannerSpec(n.actors.system.At))
	if err != nil {
		return nil, fmt.Errorf("starting the planner: %w", err)
	}
	return planner, nil
}

// loadReporter is the actor that answers msg.ReadLoad.
type loadReporter struct{ n *Node }

func (loadReporter) Started(*actors.Context) error { return nil }
func (loadReporter) Idle(*actors.Context)          {}
func (loadReporter) Stopped(*actors.Context)       {}

// Receive implements actors.Actor.
func (r loadReporter) Receive(_ *actors.Context, m msg.Message) {
	q, ok := m.(*msg.ReadLoad)
	if !ok {
		return
	}
	load, bytes := r.n.actors.host.ReplicaLoads()
	if r.n.directories != nil { // a simulated node has none
		space := r.n.directories.Space()
		load.Disk = msg.DiskSpace{Total: space.Total, Logs: bytes, Free: space.Spare, MaxFree: space.MaxSpare}
		load.NoRoomFor = append(load.NoRoomFor, r.n.disks().Stranded()...)
	}
	q.Load = load
	q.Answer(nil)
}
