package sim

import (
	"fmt"
	"testing"
	"time"
)

// simulatedStage runs a trial in a scenario. Instances start at once there, and waiting costs nothing.
type simulatedStage struct {
	*Scenario
	trial *trial
}

// runSimulatedTrial runs a trial in the subtest t of parent. A call with a wrong context fails it, and may explain a hang.
func runSimulatedTrial(parent, t *testing.T, o options, x *trial, setup func(*Scenario) App) scenarioResult {
	defer searching.CompareAndSwap(x, nil)
	r := runScenario(parent, t, o, func(_ *testing.T, s *Scenario) { runSimulated(x, s, setup(s)) })
	if call := x.strayCall.Load(); call != nil {
		r.problems = append(r.problems, *call)
	}
	return r
}

func runSimulated(x *trial, s *Scenario, app App) {
	x.stage, x.app, x.timeline, x.records = simulatedStage{s, x}, app, s.timeline, newRecordBook(s.timeline.now)
	x.client, x.publisher, x.ctx, x.over = s.client, s.publisher, s.t.Context(), s.over
	x.hints = hints{
		order: "App.AnyOrder allows that", progress: "App.ProgressTimeout", lag: "App.AllowLag allows that", selection: replayVariable,
	}
	if err := x.app.validate(); err != nil {
		x.abort("invalid sim.App: %v", err)
	}
	x.app.setDefaults()
	searching.Store(x)
	s.inTurn(func() {
		x.nodesMayFail = s.cluster.NodeCount() > 1
		s.timeline.onRevoking = x.sawRevocation
		if s.limit == defaultTimeLimit {
			s.limit = trialTimeLimit
		}
	})
	x.run()
}

// ensureTopic creates a topic, unless the setup has done so.
func (s simulatedStage) ensureTopic(name string) {
	exists := false
	s.inTurn(func() { exists = s.cluster.Watches(name) })
	if !exists {
		s.CreateTopic(name, s.trial.app.Partitions)
	}
	if name == s.trial.app.Output {
		s.inTurn(func() { s.trial.outputID = s.cluster.TopicID(name) })
	}
}

func (s simulatedStage) start(name string) appInstance {
	return s.Scenario.start(name, s.trial, s.trial.app.main(s.Scenario))
}

func (simulatedStage) awaitStarts()           {}
func (simulatedStage) awaitRebalance()        {}
func (simulatedStage) prepareJoin()           {}
func (simulatedStage) announce(string)        {}
func (simulatedStage) holdDeliveries() func() { return func() {} }
func (simulatedStage) lookUpDoubts()          {}

func (s simulatedStage) canInject(a instanceAction) bool {
	return a != failWrite || s.trial.app.Output == ""
}

func (simulatedStage) inKnownOrder(history []processing) []processing { return history }

func (simulatedStage) quoteOutput(string) string { return "" }

func (s simulatedStage) awaitPatiently(timeout time.Duration, holds func() bool) bool {
	return s.trial.await(timeout, holds)
}

// maxRedeliveries lets the largest backlog be processed several times.
const maxRedeliveries = 8 * largeBacklogRecords

// awaitProgress waits for as long as the number of waiting records falls. After an outage, a large backlog may be redelivered ahead of
// them, so repeats count as progress too, until there are more than an application needs.
func (s simulatedStage) awaitProgress() []*inputRecord {
	x := s.trial
	countWork := func() int64 { return max(x.writes.Load(), int64(x.records.countHistory())) }
	first := countWork()
	for n := x.records.countWaiting(); n > 0; n = x.records.countWaiting() {
		before := countWork()
		if x.await(x.app.ProgressTimeout, func() bool { return x.records.countWaiting() < n }) {
			continue
		}
		if work := countWork(); work == before || work-first > maxRedeliveries {
			break
		}
	}
	_, waiting, _ := x.records.snapshot()
	return waiting
}

func (s simulatedStage) explainSilence() string {
	if _, _, history := s.trial.records.snapshot(); len(history) > 0 {
		return "the application writes only dead letters: return records that it accepts from App.Record"
	}
	return fmt.Sprintf("no record was processed in %v: %s", s.trial.app.ProgressTimeout, s.guessMistake())
}

func (s simulatedStage) guessMistake() string {
	x := s.trial
	if crash := x.lastCrash.Load(); crash != nil {
		return *crash
	}
	remedy := "call sim.Process for each, with the context that Run or its handler was given"
	if x.app.Output != "" {
		remedy = fmt.Sprintf("publish a result for each to %s, and commit it if it is in a transaction", x.app.Output)
	}
	if x.delivered.Load() {
		return "the application receives records, and must " + remedy
	}
	return fmt.Sprintf("no delivery was seen. The application must read the records of %s from the beginning, through the client or "+
		"Endpoint that it was given, and %s", x.app.Topic, remedy)
}

func (i *Instance) label() string           { return i.name }
func (i *Instance) isKilled() bool          { return i.alive.Err() != nil }
func (i *Instance) beginStop()              { i.inject(string(stopInstance), i.stop) }
func (i *Instance) freeze()                 { i.machine.Pause() }
func (i *Instance) thaw()                   { i.scenario.inTurn(i.machine.Resume) }
func (i *Instance) expireSession()          {}
func (i *Instance) exited() <-chan struct{} { return i.returned }
func (i *Instance) reap()                   { i.scenario.inTurn(i.kill) }

// enterOutage holds back results for a second longer than the store hangs, so that a kill at its end precedes them.
func (i *Instance) enterOutage(o *outage) {
	if app := &i.trial.app; o.action == storeHangs && app.Output != "" {
		i.machine.DelayPublishes(time.Until(o.armedAt.Add(app.OutageDuration + time.Second)))
	}
}

func (i *Instance) explainExit() string {
	if i.err == nil {
		i.trial.abort("instance %s returned nil before its context ended: it must run until then, or return an error to be restarted",
			i.name)
	}
	return i.err.Error()
}
