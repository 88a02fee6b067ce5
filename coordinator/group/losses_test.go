package group

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
)

// lossTest is the group g, which reads partition 0 of the topic in, and that partition's log.
type lossTest struct {
	*application
	reader groupOfAKind
	// The offsets from recordsEnd on are markers and aborted records. deletedTo is how far clients have deleted the log.
	start, end, recordsEnd, deletedTo int64
	producers, asked                  int
	nodeIsSilent                      bool
	fetches                           msg.Fetches
	// expiringTo is the offset before which records have used most of their retention.
	expiringTo int64
}

// groupOfAKind is how a group gets its member, commits, and loses the member.
type groupOfAKind struct {
	join   func(*lossTest)
	commit func(s *lossTest, offset int64) []string
	leave  func(*lossTest)
}

func commitsAs(member string) func(*lossTest, int64) []string {
	return func(s *lossTest, offset int64) []string {
		if g, exists := s.core.find("g"); exists && !g.kind.empty() {
			return []string{fmt.Sprintf("commit a v9 id=%s generation=%d in/0=%d", member, g.kind.currentEpoch(), offset)}
		}
		return []string{fmt.Sprintf("commit a in/0=%d", offset)}
	}
}

func plays(lines ...string) func(*lossTest) { return func(s *lossTest) { s.play(lines...) } }

var kindsOfGroups = map[string]groupOfAKind{
	"classic": {func(s *lossTest) {
		s.play("join a topics=(in) session=20m")
		s.pass(5 * time.Second)
		s.play("sync a id=a#01")
	}, commitsAs("a#01"), plays("leave a id=a#01")},
	"consumer": {plays("consume a topics=(in)"), commitsAs("a"), plays("consume a epoch=-1")},
	"streams": {func(s *lossTest) {
		m := s.application.start("a", "a")
		for range 3 { // the first assignment is delayed
			s.beat(m)
			s.print()
			s.pass(5 * time.Second)
		}
	}, commitsAs("a"), func(s *lossTest) { s.leave(s.threads[0]) }},
	"only commits": {plays(), commitsAs(""), plays()},
	"commits in transactions": {plays(), func(s *lossTest, offset int64) []string {
		s.producers++
		return []string{fmt.Sprintf("commit a producer=%d/0 in/0=%d", s.producers, offset), "answer",
			fmt.Sprintf("marker a commit producer=%d/1", s.producers)}
	}, plays()},
}

func newLossTest(t *testing.T, reader groupOfAKind) *lossTest {
	s := &lossTest{application: newApplication(t, 0), reader: reader, end: 1000, recordsEnd: 1000}
	s.set = settingsOf(s.image, 1, map[string]string{"group.consumer.session.timeout.ms": "1200000",
		"group.streams.session.timeout.ms": "1200000"})
	s.topic(msg.OffsetsTopic, 1)
	s.takeOver()
	reader.join(s)
	return s
}

// takeOver starts a coordinator that knows only the compacted log.
func (s *lossTest) takeOver() {
	s.log, s.unanswered = fakelog.Compacted(s.log), nil
	s.core = newCore(s.core.random)
	s.core.now, s.core.lags.enabled = s.now, true
	s.core.lags.backlogs = backlogs{enabled: true, timestamps: map[msg.LogOffset]*timestamp{}}
	s.log.replay(s.core, func(err error) { s.t.Fatal(err) })
	s.begin()
}

func (s *lossTest) commit(offset int64) {
	s.t.Helper()
	s.play(s.reader.commit(s, offset)...)
	if got, _ := s.core.groups["g"].offsets.get(namedPartition{"in", 0}); got.offset != offset {
		s.t.Fatalf("got the committed offset %d, want %d: %s", got.offset, offset, &s.out)
	}
	s.pass(jumpPause)
}

// pass lets time pass, and answers the coordinator's questions.
func (s *lossTest) pass(d time.Duration) {
	until := s.now.Add(d)
	for !s.core.NextDeadline().After(until) {
		s.now = clock.Later(s.now, s.core.NextDeadline())
		s.core.Tick(s.now)
		for s.print(); len(s.unanswered) > 0; s.print() {
			s.core.Receive(s.respond(s.unanswered[0]), s.now)
			s.unanswered, s.asked = s.unanswered[1:], s.asked+1
		}
	}
	s.now = until
}

func (s *lossTest) respond(m msg.Message) msg.Message {
	switch q := m.(type) {
	case *msg.ReadLogs:
		for _, t := range q.Logs {
			for _, p := range t.Partitions {
				q.Starts, q.Ends = append(q.Starts, 0), append(q.Ends, 0)
				if t.Topic == topicNamed("in") && p == 0 {
					q.Starts[len(q.Starts)-1], q.Ends[len(q.Ends)-1] = s.start, s.end
				}
			}
		}
		return logsRead{q}
	case *msg.ReadTimestamps:
		for _, at := range q.Offsets {
			q.Timestamps = append(q.Timestamps, startTime.UnixMilli())
			if at.Offset >= s.recordsEnd {
				q.Timestamps[len(q.Timestamps)-1] = msg.NoTimestamp
			}
		}
		return timestampsRead{q}
	case *msg.ReadHorizons:
		q.Horizons = slices.Repeat([]msg.Horizon{{ByTime: s.expiringTo, BySize: -1}}, len(q.Logs))
		return horizonsRead{q}
	}
	q := m.(*msg.ReadDeletions)
	q.Before = slices.Repeat([]int64{s.deletedTo}, len(q.Logs))
	return deletionsRead{q, slices.Repeat([]msg.Fetches{s.fetches}, len(q.Logs)), s.nodeIsSilent}
}

// settled is long enough for a round to find a gap, and for the next one to report it.
const settled = 3*lagInterval + time.Second

// standAt commits an offset, and waits until the coordinator has measured the lag.
func (s *lossTest) standAt(offset int64) {
	s.commit(offset)
	s.pass(settled)
}

func (s *lossTest) abandon() {
	s.reader.leave(s)
	s.now = s.now.Add(abandonedAfter)
}

// losses returns the metric, and the total that administrators are shown.
func (s *lossTest) losses() (metric, shown int64) {
	s.pass(settled)
	for _, b := range *s.core.lags.backlogs.report {
		metric += b.Lost
	}
	p := s.core.progress(s.core.groups["g"])[0]
	return metric, p.Loss.Total(p.Committed, s.start)
}

func TestOnlyRetentionThatOvertakesAGroupInUseIsAlerted(t *testing.T) {
	for cause, tt := range map[string]struct {
		happen        func(*lossTest)
		metric, shown int64
	}{
		"retention overtakes it": {func(s *lossTest) { s.standAt(100); s.start = 1000 }, 900, 900},
		"retention overtakes it twice": {func(s *lossTest) {
			s.standAt(100)
			s.start = 500
			s.pass(settled)
			s.start = 1000
		}, 900, 900},
		"it skips the gap before a round": {func(s *lossTest) { s.commit(100); s.start = 600; s.commit(700) }, 500, 500},
		"it skips the gap beside a silent node": {func(s *lossTest) {
			s.commit(100)
			s.nodeIsSilent, s.start = true, 600
			s.commit(700)
		}, 500, 500},
		"it skips the gap after a round": {func(s *lossTest) {
			s.standAt(100)
			s.start = 600
			s.pass(settled)
			s.commit(700)
			s.commit(1000)
		}, 500, 500},
		"it skips the gap after a burst": {func(s *lossTest) {
			s.commit(0)
			s.commit(100)
			s.start = 600
			s.pass(2 * time.Second)
			s.commit(700)
		}, 500, 500},
		"it skips the gap at a new coordinator": {func(s *lossTest) {
			s.standAt(100)
			s.start = 600
			s.takeOver()
			s.commit(700)
		}, 500, 500},
		"it has fetched a part of the gap": {func(s *lossTest) {
			for at := int64(0); at <= 200; at += 10 {
				s.commit(at)
				s.pass(time.Second)
				s.start = min(at/100, 1) * 600
			}
			s.commit(610)
		}, 400, 400},
		"retention keeps overtaking it": {func(s *lossTest) {
			s.standAt(0)
			for s.start < 900 {
				s.start += 100
				s.commit(s.start + 50)
				s.pass(time.Second)
			}
		}, 500, 500},
		"retention deletes its only record": {func(s *lossTest) { s.standAt(999); s.start = 1000 }, 1, 1},
		"retention follows DeleteRecords":   {func(s *lossTest) { s.standAt(100); s.deletedTo, s.start = 400, 1000 }, 600, 900},
		"it has just stopped":               {func(s *lossTest) { s.standAt(100); s.reader.leave(s); s.start = 1000 }, 900, 900},
		"it returns after a long time":      {func(s *lossTest) { s.standAt(100); s.abandon(); s.start = 600; s.commit(700) }, 500, 500},
		"it misses records that another group has fetched": {func(s *lossTest) {
			s.standAt(100)
			s.start, s.fetches = 600, msg.Fetches{Highest: 1000, MissedTo: 101}
			s.commit(700)
		}, 500, 500},
		"it stands still while another group fetches": {func(s *lossTest) {
			s.standAt(100)
			s.start, s.fetches.Highest = 1000, 1000
			s.pass(slowestCommits)
		}, 900, 900},
		"it repeats its commit while another group fetches": {func(s *lossTest) {
			s.standAt(100)
			s.start, s.fetches.Highest = 1000, 1000
			s.commit(100)
		}, 900, 900},
		"it goes back from the markers at the end": {func(s *lossTest) {
			s.recordsEnd = 990
			s.standAt(990)
			s.standAt(100)
			s.start = 1000
		}, 900, 900},
		"the loss is an hour old": {func(s *lossTest) {
			s.standAt(100)
			s.start = 1000
			s.pass(settled + recentLossSpan)
		}, 0, 900},

		"it was abandoned":        {func(s *lossTest) { s.standAt(100); s.abandon(); s.start = 1000 }, 0, 900},
		"DeleteRecords overtakes": {func(s *lossTest) { s.standAt(100); s.deletedTo, s.start = 1000, 1000 }, 0, 900},
		"it deletes what it has read": {func(s *lossTest) {
			s.standAt(100)
			s.deletedTo, s.start = 1000, 1000
			s.commit(1000)
		}, 0, 0},
		"it deletes what it has read at a silent node": {func(s *lossTest) {
			s.standAt(100)
			s.nodeIsSilent, s.start = true, 1000
			s.commit(1000)
		}, 0, 0},
		"it commits just before retention": {func(s *lossTest) { s.standAt(100); s.commit(1000); s.start = 1000 }, 0, 0},
		"it passes what was compacted":     {func(s *lossTest) { s.standAt(100); s.commit(1000) }, 0, 0},
		"it stands at a marker":            {func(s *lossTest) { s.recordsEnd = 999; s.standAt(999); s.start = 1000 }, 0, 0},
		"it stands at an unread marker":    {func(s *lossTest) { s.recordsEnd = 999; s.commit(999); s.start = 1000 }, 0, 0},
		"it stands at aborted records":     {func(s *lossTest) { s.recordsEnd = 990; s.standAt(990); s.start = 1000 }, 0, 0},
		"it begins before the log start":   {func(s *lossTest) { s.start = 600; s.commit(0) }, 0, 0},
		"it commits less often than retention deletes": {func(s *lossTest) {
			s.commit(0)
			for _, next := range []int64{10, 100, 1000} {
				s.start, s.fetches.Highest = next-5, next
				s.pass(2 * time.Minute)
				s.commit(next)
			}
		}, 0, 0},
		"it stands at markers during a failover": {func(s *lossTest) {
			s.recordsEnd = 990
			s.standAt(990)
			s.takeOver()
			s.start = 1000
		}, 0, 0},
		"it goes back before the log start": {func(s *lossTest) {
			s.standAt(1000)
			s.start = 600
			s.commit(0)
		}, 0, 0},
		"the topic is a copy": {func(s *lossTest) {
			s.apply(metadata.SetConfig(msg.TopicResource, "in", msg.StoredBatchesConfig, "true"))
			s.standAt(100)
			s.start = 1000
		}, 0, 0},
	} {
		for kind, reader := range kindsOfGroups {
			t.Run(cause+"/"+kind, func(t *testing.T) {
				s := newLossTest(t, reader)
				tt.happen(s)
				for _, coordinator := range []string{"first", "next"} {
					if metric, shown := s.losses(); metric != tt.metric || shown != tt.shown {
						t.Errorf("the %s coordinator: got the metric %d and %d shown, want %d and %d", coordinator,
							metric, shown, tt.metric, tt.shown)
					}
					s.deletedTo = 0 // nodes forget it when they restart
					s.takeOver()
				}
			})
		}
	}
}

func TestFetchesOfOthersDoNotExcuseAGroupWhoseMembersHaveLeft(t *testing.T) {
	for _, kind := range []string{"classic", "consumer", "streams"} {
		for _, isReset := range []bool{false, true} {
			s := newLossTest(t, kindsOfGroups[kind])
			s.commit(50)
			s.standAt(100)
			s.reader.leave(s)
			s.start, s.fetches.Highest = 600, 1000
			if isReset {
				s.commit(600)
			}
			if metric, _ := s.losses(); metric != 500 {
				t.Errorf("%s, reset %v: got the metric %d, want 500", kind, isReset, metric)
			}
		}
	}
}

func TestFetchesOfOthersDoNotExcuseTheResetOfAGroupWithoutMembers(t *testing.T) {
	for _, c := range []struct {
		kind, before, after string
		want                int64
	}{
		{"only commits", "leader=3", "", 500},
		{"only commits", "leader=3", "leader=3", 0},
		{"only commits", "", "leader=3", 0},
		{"only commits", "", "", 0},
		{"consumer", "leader=3", "", 0},
	} {
		s := newLossTest(t, kindsOfGroups[c.kind])
		commit := func(offset int64, epoch string) {
			s.play(s.reader.commit(s, offset)[0] + " " + epoch)
			s.pass(settled)
		}
		commit(50, c.before)
		commit(100, c.before)
		s.start, s.fetches.Highest = 600, 1000
		s.pass(settled)
		commit(700, c.after)
		if metric, _ := s.losses(); metric != c.want {
			t.Errorf("%s, with %q and then %q: got the metric %d, want %d", c.kind, c.before, c.after, metric, c.want)
		}
	}
}

func TestRebalanceIsNoReturnToAnAbandonedTopic(t *testing.T) {
	s := newLossTest(t, kindsOfGroups["classic"])
	s.standAt(100)
	s.abandon()
	s.topic("other", 1)
	s.start = 1000
	s.play("join b topics=(other) session=20m rebalance=5m")
	if metric, _ := s.losses(); metric != 0 || s.core.groups["g"].classic().state == stable {
		t.Errorf("got the metric %d in the state %v, want 0 in a rebalance", metric, s.core.groups["g"].classic().state)
	}
}

func TestLossOutlastsATransactionThatWasOpenMeanwhile(t *testing.T) {
	s := newLossTest(t, kindsOfGroups["only commits"])
	s.standAt(100)
	s.play("commit a producer=7/0 in/0=700", "answer")
	s.start = 600
	s.pass(settled)
	s.takeOver()
	s.play("marker a commit producer=7/1")
	if metric, shown := s.losses(); metric != 500 || shown != 500 || s.core.groups["g"].offsets["in"][0].offset != 700 {
		t.Errorf("got the metric %d, %d shown, and %+v; want 500, 500 and the offset 700", metric, shown, s.core.groups["g"].offsets)
	}
}

func TestCommitsAtASteadyPaceCostNoQuestions(t *testing.T) {
	s := newLossTest(t, kindsOfGroups["only commits"])
	for at := range int64(100) {
		if at == 2 {
			s.core.lags.groups, s.asked = nil, 0 // no more rounds
		}
		s.commit(10 * at)
	}
	if s.asked != 0 {
		t.Errorf("got %d questions, want none", s.asked)
	}
}
