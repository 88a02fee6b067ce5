package controller

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/planner"
)

// returnDelay is how long balancing does not take a partition back to a node that it has left. Sizes rise and fall with retention.
const returnDelay = time.Hour

// job is the controller's request for a plan. It goes to the planner's actor, and comes back with the results.
type job struct {
	replyTo msg.Target
	image   *metadata.Image
	configs configs.Node
	// cluster lacks the topics and all loads.
	cluster planner.Cluster
	// factors has the replication factors of factorConfigs.
	factors map[string]int
	// requested is set if an operator has asked for balancing, dryRun if one wants the preview.
	requested, dryRun bool

	plan, preview planner.Plan
}

func (*job) Bytes() int { return 0 }

// planning is what is remembered from plan to plan. It is in memory only: a new controller measures anew.
type planning struct {
	meter planner.Meter
	// reports has the last one of each node, and answered the nodes that responded when they were last asked.
	reports  map[msg.NodeID]msg.NodeLoad
	answered map[msg.NodeID]bool
	loads    map[msg.TopicPartition]planner.Load
	left     map[departure]time.Time
}

type departure struct {
	partition msg.TopicPartition
	node      msg.NodeID
}

// measure takes the reports that have just arrived.
func (p *planning) measure(now time.Time, image *metadata.Image, arrived map[msg.NodeID]msg.NodeLoad) {
	before := p.reports
	p.reports, p.answered = map[msg.NodeID]msg.NodeLoad{}, map[msg.NodeID]bool{}
	for _, n := range image.Nodes() {
		if report, ok := arrived[n.ID]; ok {
			p.reports[n.ID], p.answered[n.ID] = report, true
		} else if report, ok := before[n.ID]; ok {
			p.reports[n.ID] = report
		}
	}
	p.loads = p.meter.Measure(now, image.Topics(), p.reports, p.answered)
}

// run sets the results of a job.
func (p *planning) run(j *job) {
	c := j.cluster
	c.Nodes, c.Loads, c.Left = slices.Clone(c.Nodes), p.loads, map[msg.TopicPartition][]msg.NodeID{}
	for i, n := range c.Nodes {
		report, known := p.reports[n.ID]
		c.Nodes[i].Disk, c.Nodes[i].NoRoomFor = report.Disk, report.NoRoomFor
		c.Nodes[i].Unreported = p.reports != nil && (!known || !n.Fenced && !p.answered[n.ID])
	}
	for _, t := range j.image.Topics() {
		c.Topics = append(c.Topics, planner.Topic{
			Topic: t, Factor: wantedReplicas(t, j.factors), LeaderRacks: j.configs.Topic(j.image, t.Name).LeaderRacks(),
		})
	}
	if j.requested {
		clear(p.left)
	}
	for d := range p.left {
		c.Left[d.partition] = append(c.Left[d.partition], d.node)
	}
	j.plan = planner.Make(c)
	if j.dryRun {
		c.Paused, c.Thorough, c.MaxMoves, c.Left = false, true, math.MaxInt, nil
		j.preview = planner.Make(c)
	}
}

// noteDepartures remembers the nodes that a plan's balancing takes partitions from.
func (p *planning) noteDepartures(now time.Time, j *job) {
	maps.DeleteFunc(p.left, func(_ departure, at time.Time) bool { return now.Sub(at) > returnDelay })
	for _, move := range j.plan.Moves {
		t, _ := j.image.Topic(move.Topic)
		for _, node := range move.From {
			if move.Optional && !slices.Contains(move.To, node) {
				p.left[departure{msg.TopicPartition{Topic: t.ID, Partition: move.Partition}, node}] = now
			}
		}
	}
}
