package partitions

import (
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// logReporter is the actor that reports the offsets of the logs that this node leads, from what the partitions have published.
type logReporter struct {
	node      msg.NodeID
	directory msg.Directory
	// opening has the requests that wait for idle logs to open, the oldest first.
	opening []*msg.ReadHorizons
}

// LogReporter returns the actor that answers msg.ReadLogs and msg.ReadHorizons for a node.
func LogReporter(node msg.NodeID, directory msg.Directory) actors.Spec {
	return actors.Spec{Name: msg.LogsName, New: func() actors.Actor { return &logReporter{node: node, directory: directory} }}
}

func (*logReporter) Started(*actors.Context) error { return nil }

// Receive implements actors.Actor.
func (r *logReporter) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *msg.ReadLogs:
		r.readLogs(c, m)
	case *msg.ReadHorizons:
		r.openForHorizons(c, m)
	case logsOpened:
		r.readHorizons(r.opening[0], c.Now())
		r.opening = r.opening[1:]
	default:
		c.Log().Error().Type("message", m).Msg("unexpected message to the logs actor")
	}
}

func (r *logReporter) readLogs(c *actors.Context, q *msg.ReadLogs) {
	for _, t := range q.Logs {
		for _, n := range t.Partitions {
			start, end := r.offsets(msg.TopicPartition{Topic: t.Topic, Partition: n}, c.Now())
			q.Starts, q.Ends = append(q.Starts, start), append(q.Ends, end)
		}
	}
	q.Answer(nil)
}

func (*logReporter) Idle(*actors.Context) {}

func (r *logReporter) Stopped(*actors.Context) {
	for _, q := range r.opening {
		q.Refuse(msg.ErrStopped)
	}
}

func (r *logReporter) offsets(id msg.TopicPartition, now time.Time) (start, end int64) {
	p, hosted := r.directory.Partition(id)
	if !hosted {
		return -1, -1
	}
	if s := p.View().State(); s.ServesAsLeader(r.node, now) {
		return s.LogStart, s.HighWatermark
	}
	return -1, -1
}
