package streams_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

// countingUsers counts the lines of known users.
func countingUsers() *streams.Topology {
	t := streams.NewTopology("app")
	joined := streams.Join(textsOf(t, "lines").Repartition("moved"), streams.TableFrom(t, "users", textTopic("users")), joinTexts)
	streams.Count(joined, "n").To(countsTopic)
	return t
}

func (w world) runUntilIdle(t *streams.Topology) *streams.App {
	w.Helper()
	app, stop := w.start(t)
	time.Sleep(idleWait)
	w.must(stop())
	return app
}

func (w world) planReset(from client.Start) *streams.ResetPlan {
	w.Helper()
	plan, err := streams.PlanReset(w.Context(), w.Client, "app", from)
	w.must(err)
	return plan
}

func TestResetFromATimeNeedsOnlyWhatCommitsHaveRecorded(t *testing.T) {
	inWorld(t, []string{"lines", "users", "counts", "app-other-changelog"}, func(w world) {
		w.publish("users", "ann=Ann")
		w.publish("lines", "ann=1")
		since := time.Now()
		w.publish("lines", "ann=2", "ann=3")
		_, stop := w.start(countingUsers())
		if err := w.planReset(client.Earliest()).Execute(w.Context()); !errors.Is(err, client.ErrGroupNotEmpty) {
			w.Errorf("got %v while an instance runs, want ErrGroupNotEmpty", err)
		}
		w.must(stop())
		plan := w.planReset(client.Latest())
		want := []string{"app-n-changelog", "app-users-changelog", "app-moved-repartition", "app-state-offsets"}
		if !slices.Equal(plan.Delete, want) || len(plan.Inputs) != 8 || plan.Caveats != nil {
			w.Errorf("got %+v, want a plan for eight partitions that deletes %q", plan, want)
		}
		w.must(plan.Execute(w.Context()))
		w.must(w.planReset(client.AtTime(since)).Execute(w.Context()))
		w.recreate("counts")
		w.runUntilIdle(countingUsers())
		w.wantCounts(map[string]int64{"ann": 2})
		w.wantLogged("level=WARN", 0)
	})
}

func TestInterruptedResetNeverLetsRecordsCountTwice(t *testing.T) {
	for _, topic := range []string{"app-n-changelog", "app-users-changelog", "app-moved-repartition"} {
		t.Run(topic, func(t *testing.T) {
			inWorld(t, []string{"lines", "users", "counts"}, func(w world) {
				protect := func(value string) {
					w.must(w.Admin().SetTopicConfigs(w.Context(), topic, map[string]string{"deletion.protection": value}))
				}
				w.publish("users", "ann=Ann")
				w.publish("lines", "ann=1")
				w.runUntilIdle(countingUsers())
				plan := w.planReset(client.Earliest())
				protect("true")
				wantErrorWith(w.T, plan.Execute(w.Context()), "repeat the reset")
				w.wantFailure(countingUsers(), "reset the application")
				protect("false")
				w.must(w.planReset(client.Earliest()).Execute(w.Context()))
				w.recreate("counts")
				w.runUntilIdle(countingUsers())
				w.wantCounts(map[string]int64{"ann": 1})
			})
		})
	}
}

func TestResetWithoutARecordIsRejected(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		w.run(counting())
		w.moveGroup("lines", client.Latest())
		_, err := streams.PlanReset(w.Context(), w.Client, "app", client.Earliest())
		wantErrorWith(w.T, err, "let the application commit once")
		w.run(counting())
		w.planReset(client.Earliest())
	})
}

func TestReplayAgainstACompactedTableIsAnnouncedAndCounted(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		w.must(w.Admin().CreateTopic(w.Context(), "users",
			client.TopicConfig{Partitions: 4, Configs: map[string]string{"cleanup.policy": "compact"}}))
		w.publish("lines", "ann=1", "ann=2")
		w.publish("users", "ann=Ann")
		w.wantEvents(w.runUntilIdle(countingUsers()), streams.EventUnmatched, "join", 2)
		if got := w.planReset(client.Earliest()).Caveats; len(got) != 1 || !strings.Contains(got[0], "table users is compacted") {
			w.Errorf("got the caveats %q, want one about the compacted table", got)
		}
		w.must(streams.Reset(w.Context(), w.Client, countingUsers()))
		w.wantLogged("table users is compacted", 1)
	})
}

func TestResetSaysWhatOnlyTheStateStillHas(t *testing.T) {
	inWorld(t, []string{"lines", "users", "counts"}, func(w world) {
		w.publish("users", "ann=Ann")
		w.publish("lines", "ann=1")
		w.runUntilIdle(countingUsers())
		(&deployment{world: w}).expire("users")
		(&deployment{world: w}).expire("lines")
		for from, want := range map[client.Start]int{client.Earliest(): 2, client.Latest(): 1} {
			if got := w.planReset(from).Caveats; len(got) != want || !strings.Contains(got[want-1], "first records of users were deleted") {
				w.Errorf("from %v: got the caveats %q, want %d, with one about the table", from, got, want)
			}
		}
	})
}

func TestStepThatReturnsAfterAResetNamesItsTopic(t *testing.T) {
	inWorld(t, []string{"lines", "counts"}, func(w world) {
		w.publish("lines", "k=v")
		w.run(counting(alsoCounting))
		w.run(counting())
		w.must(w.planReset(client.Earliest()).Execute(w.Context()))
		w.wantFailure(counting(alsoCounting), "delete topic app-also-changelog")
		w.must(w.Admin().DeleteTopic(w.Context(), "app-also-changelog"))
		w.run(counting(alsoCounting))
	})
}
