package sim

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Search looks for faults under which an application loses, repeats or reorders records, or stops making progress. For each of the
// given number of seeds it publishes records, and starts, stops, kills, pauses and disconnects instances at the worst moments. It stops
// at the first seed that fails, removes the faults that the failure does not need, and prints the others, the story of one record, and
// the command that replays them.
//
//	sim.Search(t, 20, func(*sim.Scenario) sim.App {
//		return sim.App{Topic: "orders", Run: func(ctx context.Context, c client.Client) error {
//			return c.Group("billing", []string{"orders"}).Run(ctx, func(ctx context.Context, order client.Message) error {
//				return sim.Process(ctx, string(order.Value))
//			})
//		}}
//	})
//
// setup is called for each run, of which a failing seed has several. It creates all state that instances share, such as a fake database,
// and may use the scenario, for example to create more topics. The rules of Test apply, but the cluster has one node by default.
// The faults that a seed draws may change between releases.
func Search(t *testing.T, seeds int, setup func(s *Scenario) App, opts ...Option) {
	t.Helper()
	if setup == nil {
		t.Fatal("sim.Search: setup is nil: pass a function that returns the App")
	}
	forEachSeed(t, "sim.Search", seeds, configure(append([]Option{Nodes(1)}, opts...)), func(sub *testing.T, o options) {
		sub.Helper()
		s := seedSearch{parent: t, t: sub, options: o, setup: setup}
		s.search()
	})
}

// replayVariable selects some of a seed's faults by their numbers.
const replayVariable = "TROUPE_SIM_FAULTS"

// The same faults may pass one run and fail the next, as goroutines are not deterministic. These say how often they are tried.
const (
	shrinkAttempts = 2
	replayAttempts = 20
)

// seedSearch is the subtest of one seed.
type seedSearch struct {
	parent, t *testing.T
	options   options
	setup     func(*Scenario) App
}

// trialResult is how a trial has ended.
type trialResult struct {
	scenarioResult
	// faults are those that the trial has reached, and struck says what each did.
	faults []instanceFault
	struck []timelineEvent
	// broken is the guarantee that the application has violated, or "" if it has failed otherwise or not at all.
	broken string
}

func (s *seedSearch) search() {
	s.t.Helper()
	faults := drawInstanceFaults(s.options.seed)
	if numbers := os.Getenv(replayVariable); numbers != "" {
		selected, err := selectFaults(faults, numbers)
		if err != nil {
			s.t.Fatal(err)
		}
		if r := s.try(selected, replayAttempts); r.failed() {
			s.report(r, len(faults))
		}
	} else if r := s.try(faults, 1); r.failed() {
		s.report(s.shrink(r, faults), len(faults))
	}
}

// try runs trials until one fails, and returns the last.
func (s *seedSearch) try(faults []instanceFault, attempts int) (r trialResult) {
	for ; attempts > 0 && !r.failed(); attempts-- {
		x := &trial{}
		ended := runScenario(s.parent, s.t, s.options, func(_ *testing.T, scenario *Scenario) { x.run(scenario, s.setup, faults) })
		x.mu.Lock()
		r = trialResult{ended, faults[:x.reached], slices.Clone(x.struck), x.broken}
		x.mu.Unlock()
	}
	return r
}

// shrink returns a failure of the same kind from which no fault can be removed. It gives up after a hang, which takes real time, and
// once the application has failed the test itself, as later runs can't be told from that one.
func (s *seedSearch) shrink(best trialResult, drawn []instanceFault) trialResult {
	last := best
	fails := func(rest []instanceFault) bool {
		if last.hung || last.reported || len(rest) >= len(best.faults) {
			return false
		}
		last = s.try(rest, shrinkAttempts)
		if !last.failed() || last.broken != best.broken {
			return false
		}
		best = last
		return true
	}
	fails(nil)
	for _, f := range slices.Backward(drawn) { // most bugs need one fault, which may be one that the run has not reached
		fails([]instanceFault{f})
	}
	for smaller := true; smaller && len(best.faults) > 2; {
		smaller = dropChunks(best.faults, fails)
	}
	return best
}

func (s *seedSearch) report(r trialResult, drawn int) {
	s.t.Helper()
	faults, numbers := "without any fault", "none"
	if len(r.faults) > 0 {
		var all []string
		for _, f := range r.faults {
			all = append(all, strconv.Itoa(f.number))
		}
		numbers = strings.Join(all, ",")
		faults = fmt.Sprintf("with %d of its %d faults:\n%s", len(r.faults), drawn, formatEvents(r.struck, len(r.struck)))
	}
	summary := fmt.Sprintf("seed %d fails %s\nreplay it with:\n    %s=%s %s\ntimeline:\n%s",
		s.options.seed, faults, replayVariable, numbers, rerunCommand(s.t.Name()), r.timeline)
	s.t.Error(strings.Join(append(r.problems, summary), "\n"))
}

// selectFaults returns the faults that a value of replayVariable names.
func selectFaults(all []instanceFault, numbers string) (selected []instanceFault, err error) {
	if numbers == "none" {
		return nil, nil
	}
	for number := range strings.SplitSeq(numbers, ",") {
		n, err := strconv.Atoi(number)
		if err != nil || n < 1 || n > len(all) {
			return nil, fmt.Errorf(`invalid %s: got %q, want "none" or numbers from 1 to %d with commas`, replayVariable, numbers, len(all))
		}
		selected = append(selected, all[n-1])
	}
	return selected, nil
}
