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

// newQueueTest has the queue in, as CreateQueue leaves it. The test's log is that of the queue's topic.
func newQueueTest(t *testing.T) *lossTest {
	s := newLossTest(t, kindsOfGroups["only commits"])
	s.apply(metadata.SetConfig(msg.GroupResource, "in", configs.ShareOffsetReset, "earliest"))
	s.apply(metadata.SetConfig(msg.GroupResource, "in", configs.DeadLetterTopic, "dlq.in"))
	s.start = 100
	s.core.followQueue("in")
	s.pass(settled)
	return s
}

// lostInFailover returns what the next coordinator counts if 50 jobs are deleted before it takes over.
func (s *lossTest) lostInFailover() int64 {
	s.start += 50
	s.takeOver()
	s.core.followQueue("in")
	s.pass(settled)
	return s.core.retention.lost
}

func TestJobsOfAQueueWithoutAPositionAreCountedOnceAcrossFailovers(t *testing.T) {
	s := newQueueTest(t)
	for range 2 {
		if got := s.lostInFailover(); got != 50 {
			t.Errorf("got %d lost jobs, want 50", got)
		}
	}
	s.apply(metadata.SetConfig(msg.GroupResource, "in", configs.ShareOffsetReset, "latest"))
	s.pass(settled)
	s.takeOver()
	if got := s.core.unstarted.marks; len(got) != 0 {
		t.Errorf("got the marks %v, want none once the queue is gone", got)
	}
}

func TestQueueWhoseGroupIsDeletedLosesNoJobsUntilItIsSetUpAgain(t *testing.T) {
	s := newQueueTest(t)
	shareTest{s.coreTest}.must(&msg.ResetShares{Group: "in"})
	shareTest{s.coreTest}.must(&msg.DeleteGroup{Group: "in"})
	for range 2 {
		if got := s.lostInFailover(); got != 0 {
			t.Errorf("got %d lost jobs, want none", got)
		}
	}
	s.core.resumeQueue("in")
	s.pass(settled)
	if got := s.lostInFailover(); got != 50 {
		t.Errorf("got %d lost jobs of the new queue, want 50", got)
	}
}

func TestExpiringJobsOfAQueueWithoutAPositionAreCounted(t *testing.T) {
	s := newQueueTest(t)
	s.expiringTo = 130
	s.pass(ageInterval + settled)
	if got := s.core.unstarted.retention.expiring; got != 30 {
		t.Errorf("got %d expiring jobs, want 30", got)
	}
	shareTest{s.coreTest}.must(&msg.ResetShares{Group: "in", Offsets: []msg.CommittedOffset{{Topic: "in", Offset: s.end}}})
	s.pass(settled)
	if got := s.core.unstarted.retention.expiring; got != 0 {
		t.Errorf("got %d expiring jobs after the queue has skipped them, want none", got)
	}
}
