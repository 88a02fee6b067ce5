package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// The seeds from pointSeeds up to pointSeedsEnd take restore points.
const pointSeeds, pointSeedsEnd = 9_100_000_000, 9_101_000_000

const (
	pointsWork     = "restore-points"
	pointRetention = 3 * time.Second
	// rareTopic has one replica, whose log is closed between most of its records.
	rareTopic = "rare"
)

var pointWorks = []work{
	{pointsWork, 0, false, func(*Cluster) {}}, // it sets the configs with which the nodes start
	{rareTopic, 0, false, func(c *Cluster) {
		c.createUnwatched(rareTopic, nil, 2500*time.Millisecond)
	}},
}

// drawPoints adds transactions, compaction and closed logs to the works and faults of tiered topics.
func (p *Plan) drawPoints(r *rand.Rand) {
	p.drawTiered(r)
	p.Works = append(slices.DeleteFunc(p.Works, func(name string) bool { return name == "history" }), pointsWork, "chain", "table")
	for i, f := range p.Faults {
		if f.Kind == "clock-ahead" { // two such clocks would be a majority, and expire the records of transactions
			p.Faults[i].A = 1 + int(p.Seed%uint64(p.Nodes))
		}
	}
	losesDisk := func(f Fault) bool { return f.Kind == "wipe" || f.Kind == "old-disk" }
	if r.IntN(2) == 0 && !slices.ContainsFunc(p.Faults, losesDisk) {
		p.Works, p.knobs.idleAfter = append(p.Works, rareTopic), 500*time.Millisecond
	}
}

// usePoints is called before the nodes start.
func (c *Cluster) usePoints() {
	c.static[configs.PointsEnable], c.static[configs.PointsInterval] = "true", "1000"
	c.static[configs.PointsRetention] = fmt.Sprint(pointRetention.Milliseconds())
}

// endPoints waits for a point after the faults, and then turns points off, so that all garbage can go.
func (c *Cluster) endPoints(s *script) {
	k := &c.bucket.points
	for before := len(k.taken); len(k.taken) == before; {
		s.sleep(100 * time.Millisecond)
	}
	for c.latestImage().Overrides(msg.BrokerResource, "")[configs.PointsEnable] == "" {
		off := &msg.AlteredResource{Type: msg.BrokerResource, Ops: []msg.ConfigOp{{Name: configs.PointsEnable, Value: new("false")}}}
		c.ask(&msg.AlterConfigs{Resources: []*msg.AlteredResource{off}}, func(error) {})
		s.sleep(200 * time.Millisecond)
	}
	k.checkTransactions()
}
