package sim

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// This file gives the ordinary day (day_test.go) the parts of a scenario and its cluster that users don't have.

// RunOnce runs a scenario with these broker configs. It returns what Test would report, and does not fail t for that.
func RunOnce(t *testing.T, seed uint64, configs map[string]string, scenario func(*Scenario), more ...Option) (problems []string) {
	o := configure(append(more, Seed(seed), Option(brokersim.Configs(configs))))
	problems = runScenario(t, t, o, func(_ *testing.T, s *Scenario) {
		s.inTurn(func() { s.cluster.ListenHTTP() })
		scenario(s)
	}).problems
	return slices.DeleteFunc(problems, isLeftByKilledNode)
}

// ClocksAgree is for a scenario whose retention or expiries are shorter than the usual skew between the nodes.
func ClocksAgree(agree bool) Option { return Option(brokersim.ClocksAgree(agree)) }

// TimeOf returns the virtual time of the scenario's timeline at a moment.
func (s *Scenario) TimeOf(moment time.Time) time.Duration { return moment.Sub(brokersim.Epoch) }

// Committed returns the offsets that the offsets topic has for a group. It may be called from any goroutine.
func (s *Scenario) Committed(group string) map[client.TopicPartition]int64 {
	s.timeline.mu.Lock()
	defer s.timeline.mu.Unlock()
	if g := s.timeline.groups[group]; g != nil {
		return maps.Clone(g.committed)
	}
	return nil
}

// Inside is Cluster with all that the broker's own tests may do.
func (s *Scenario) Inside(f func(*brokersim.Cluster)) { s.inTurn(func() { f(s.cluster) }) }
