package brokersim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

const (
	pointsWork     = "restore-points"
	pointRetention = 3 * time.Second
	// rareTopic has one replica, whose log is closed between most of its records.
	rareTopic = "rare"
)

var pointWorks = []work{
	{pointsWork, 30, tieredTopic, func(*Cluster) {}}, // it sets the configs with which the nodes start
	{rareTopic, 50, pointsWork, func(c *Cluster) {
		c.createUnwatched(rareTopic, nil, 2500*time.Millisecond)
	}},
}

// usePoints is called before the nodes start.
func (c *Cluster) usePoints() {
	c.static[configs.PointsEnable], c.static[configs.PointsInterval] = "true", "1000"
	c.static[configs.PointsRetention] = fmt.Sprint(pointRetention.Milliseconds())
}

// endPoints waits for a point after the faults, and then turns points off, so that the cluster can rest and all garbage can go. One
// partition that has lost its majority stops all points.
func (c *Cluster) endPoints(s *script) {
	k := &c.bucket.points
	for before := len(k.taken); len(k.taken) == before && c.takesPoints() && !slices.ContainsFunc(c.sacrificed, c.lostMajority); {
		s.sleep(100 * time.Millisecond)
	}
	for c.takesPoints() {
		off := &msg.AlteredResource{Type: msg.BrokerResource, Ops: []msg.ConfigOp{{Name: configs.PointsEnable, Value: new("false")}}}
		c.ask(&msg.AlterConfigs{Resources: []*msg.AlteredResource{off}}, func(error) {})
		s.sleep(200 * time.Millisecond)
	}
}

func (c *Cluster) takesPoints() bool {
	return c.o.points && c.latestImage().Overrides(msg.BrokerResource, "")[configs.PointsEnable] == ""
}
