package group

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestDeletedJobsOfAQueueWithoutAPositionAreLost(t *testing.T) {
	set := func(key, value string) func(shareTest) {
		return func(s shareTest) { s.apply(metadata.SetConfig(msg.GroupResource, "t", key, value)) }
	}
	noLetters := set(configs.DeadLetterTopic, "")
	exists := func(s shareTest) { s.must(&msg.ResetShares{Group: "t"}) }
	deleted := func(s shareTest) { s.must(&msg.DeleteGroup{Group: "t"}) }
	started := func(s shareTest) {
		s.must(&msg.ResetShares{Group: "t", Offsets: []msg.CommittedOffset{{Topic: "t", Offset: 100}}})
	}
	copied := func(s shareTest) {
		s.apply(metadata.SetConfig(msg.TopicResource, "t", msg.StoredBatchesConfig, "true"))
	}
	for name, c := range map[string]struct {
		steps  []func(shareTest)
		lost   int64
		groups int
	}{
		"no group yet":                {lost: 30},
		"a group without a position":  {steps: []func(shareTest){noLetters, exists}, lost: 30, groups: 1},
		"a position":                  {steps: []func(shareTest){started}, groups: 1},
		"latest":                      {steps: []func(shareTest){set(configs.ShareOffsetReset, "latest")}},
		"a deleted group":             {steps: []func(shareTest){exists, deleted}},
		"the config of a share group": {steps: []func(shareTest){noLetters}},
		"a copy":                      {steps: []func(shareTest){copied}},
	} {
		s := newShareTest(t, 1)
		s.core.lags.enabled = true
		before := s.image
		set(configs.ShareOffsetReset, "earliest")(s)
		set(configs.DeadLetterTopic, "dlq.t")(s)
		for _, queue := range findChangedQueues(before, s.image) {
			s.core.followQueue(queue)
		}
		for _, step := range c.steps {
			step(s)
		}
		for _, start := range []int64{-1, 50, 60, -1, 60, 80} { // -1: there is no leader
			s.core.Tick(s.now)
			for _, m := range s.core.TakeEffects().Sends {
				if q, is := m.(*msg.ReadLogs); is {
					n := len(q.Logs)
					q.Starts, q.Ends = slices.Repeat([]int64{start}, n), slices.Repeat([]int64{start}, n)
					s.core.Receive(logsRead{q}, s.now)
				}
			}
			s.now = s.now.Add(lagInterval + time.Second)
		}
		if lost, groups := s.core.retention.lost, s.core.Count(); lost != c.lost || groups != c.groups {
			t.Errorf("%s: got %d lost jobs and %d groups, want %d and %d", name, lost, groups, c.lost, c.groups)
		}
	}
}

func TestQueueWhoseTopicIsCreatedAgainHasABacklog(t *testing.T) {
	s := newBacklogTest(t, 1)
	s.ends[0] = 100
	s.apply(metadata.SetConfig(msg.GroupResource, "t", configs.ShareOffsetReset, "earliest"))
	shareTest{s.coreTest}.must(&msg.ResetShares{Group: "t"})
	s.drop("t")
	before := s.image
	s.topic("t", 1)
	for _, queue := range findChangedQueues(before, s.image) {
		s.core.followQueue(queue)
	}
	s.core.Tick(s.now)
	s.core.TakeEffects()
	s.round(1, "t 100 1m40s")
}
