package brokersim

import (
	"fmt"
	"slices"
	"time"
)

// Outcome is the result of running a plan.
type Outcome struct {
	// Broken is the promise that was broken, or nil.
	Broken *Violation
	Trace  Trace
	// Ran is the virtual time that passed until a promise was broken or the cluster had recovered.
	Ran time.Duration
	// Acknowledged is the number of acknowledged records.
	Acknowledged int
	// Faults counts the faults that happened, by kind.
	Faults map[string]int
	// Marks counts the marks that were reached, by description.
	Marks map[string]int
}

// Play runs a plan: its work begins, its faults happen, then all faults end and the cluster must recover. Options that
// the plan itself sets have no effect. An error means that the run could not start.
func Play(p *Plan, opts ...Option) (*Outcome, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	c, err := open(append(slices.Clone(opts), p.apply)...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	c.Suffer(p.Faults)
	c.placesFewReplicas = p.has("rf1", "rf2", expiringTopic, singleTopic, rareTopic)
	for _, w := range allWorks() {
		if p.has(w.name) {
			w.begin(c)
		}
	}
	c.placesFewReplicas = false
	c.Run(p.For - c.Now())
	c.Verify()
	c.mended()
	for _, d := range c.disks() {
		d.markStore()
	}
	return &Outcome{c.broken, c.Trace(), c.Now(), c.Acknowledged(), c.suffered, c.reached()}, nil
}

// apply applies the plan as an option.
func (p *Plan) apply(o *options) {
	o.seed, o.nodes, o.knobs = p.Seed, p.Nodes, &p.knobs
	o.points = p.has(pointsWork)
	o.tiered = o.points || p.has(keptTopic) || slices.ContainsFunc(tieredWorks, func(w work) bool { return p.has(w.name) })
}

// Same returns an error that describes how two runs of the same plan differ, or nil.
func (o *Outcome) Same(other *Outcome) error {
	a, b := o.Trace, other.Trace
	if a.Sum == b.Sum && a.Events == b.Events {
		return nil
	}
	second := 0
	for second < min(len(a.Seconds), len(b.Seconds)) && a.Seconds[second] == b.Seconds[second] {
		second++
	}
	return fmt.Errorf("a plan went two ways, of %d and of %d events, from virtual second %d on", a.Events, b.Events, second)
}
