package node

import (
	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// newActivity returns the monitor of the node's clients. Its functions are called only once clients are served, after the host is made.
func (n *Node) newActivity() *activity.Monitor {
	return activity.New(activity.Options{
		Clock:      n.o.Clock,
		Partitions: func() []msg.PartitionTraffic { return n.actors.host.TakePartitionTraffic() },
		Rejected: func(name string, writes int) {
			if topic, exists := n.image.Load().Topic(name); exists {
				n.actors.host.CountRejected(topic.ID, writes)
			}
		},
	})
}

// activityReporter is the actor that gives the monitor's report to all nodes.
type activityReporter struct{ monitor *activity.Monitor }

func (n *Node) activityReporter() actors.Spec {
	return actors.Spec{Name: msg.ActivityName, New: func() actors.Actor { return activityReporter{n.activity} }}
}

func (activityReporter) Started(*actors.Context) error { return nil }
func (activityReporter) Idle(*actors.Context)          {}
func (activityReporter) Stopped(*actors.Context)       {}

// Receive implements actors.Actor.
func (r activityReporter) Receive(_ *actors.Context, m msg.Message) {
	q := m.(*msg.ReadActivity)
	q.Report = r.monitor.Report()
	q.Answer(nil)
}
