package sim

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/brokersim"
)

// Search looks for faults under which an application loses, repeats or reorders records, or stops making progress or committing. For each
// of the given number of seeds it publishes records, and starts, stops, kills, pauses and disconnects instances at the worst moments. It
// also lets writes fail and hang, and the coordinator reject requests. It stops at the first seed that fails, removes the faults that the
// failure does not need, and prints the others, the story of one record, and the command that replays them.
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
// A later release may draw other faults from a seed, and find more.
func Search(t *testing.T, seeds int, setup func(s *Scenario) App, opts ...Option) {
	t.Helper()
	if setup == nil {
		t.Fatal("sim.Search: setup is nil: pass a function that returns the App")
	}
	forEachSeed(t, "sim.Search", seeds, configure(append([]Option{Nodes(1)}, opts...)), func(sub *testing.T, o options) {
		sub.Helper()
		s := seedSearch{seed: o.seed, shrinkAttempts: 2, replayAttempts: 20, run: func(x *trial) scenarioResult {
			return runSimulatedTrial(t, sub, o, x, setup)
		}}
		selection := os.Getenv(replayVariable)
		r := s.search(selection)
		for _, text := range s.inputWarnings {
			sub.Logf("warning: %s", text)
		}
		if selection != "" {
			sub.Logf("the faults struck at their moments in %d of %d runs", s.struck, s.runs)
		}
		if r.failed() {
			replay := fmt.Sprintf("%s=%s %s", replayVariable, formatSelection(r.faults), rerunCommand(sub.Name()))
			sub.Errorf("%s\nreplay it with:\n    %s\ntimeline:\n%s", s.describe(r), replay, r.timeline)
		}
	})
}

// replayVariable selects some of a seed's faults by their numbers.
const replayVariable = "TROUPE_SIM_FAULTS"

// seedSearch runs the trials of one seed.
type seedSearch struct {
	seed uint64
	// The same faults may pass one run and fail the next, as applications are not deterministic. These say how often they are tried.
	shrinkAttempts, replayAttempts int
	// run runs a trial on a new stage.
	run func(*trial) scenarioResult
	// runs counts the trials, and struck those in which no fault has missed its moment. Each kind of warnings is from the first that
	// had any.
	runs, struck  int
	warnings      []finding
	inputWarnings []string
}

// trialResult is how a trial has ended.
type trialResult struct {
	scenarioResult
	// drawn are all faults of the seed, faults those that the trial has reached, and struck says what each did.
	drawn, faults []instanceFault
	struck        []timelineEvent
	// found has no guarantee if the application has failed otherwise or not at all.
	found finding
}

// search replays a selection of faults, or else tries all and shrinks a failure.
func (s *seedSearch) search(selection string) trialResult {
	if selection != "" {
		return s.try(selection, s.replayAttempts)
	}
	r := s.try("", 1)
	if !r.failed() {
		return r
	}
	// Most bugs need one fault, which may be one that the run has not reached. Of those, a large backlog or an outage takes too long.
	unreached := slices.DeleteFunc(slices.Clone(r.drawn), func(f instanceFault) bool {
		return f.moment == "" || slices.Contains(r.faults, f)
	})
	return s.shrink(r, slices.Concat([][]instanceFault{nil}, eachAlone(r.faults), eachAlone(unreached)))
}

// eachAlone returns a list for each fault, the last one first.
func eachAlone(faults []instanceFault) (lists [][]instanceFault) {
	for _, f := range slices.Backward(faults) {
		lists = append(lists, []instanceFault{f})
	}
	return lists
}

// try runs trials until one fails, and returns the last.
func (s *seedSearch) try(selection string, attempts int) (r trialResult) {
	for ; attempts > 0 && !r.failed(); attempts-- {
		x := &trial{seed: s.seed, selection: selection}
		ended := s.run(x)
		x.mu.Lock()
		r = trialResult{ended, x.drawn, slices.Clone(x.reached), slices.Clone(x.struck), x.found}
		s.runs++
		if len(x.reached) > 0 && !x.missed.Load() {
			s.struck++
		}
		if s.warnings == nil {
			s.warnings = slices.Clone(x.warnings)
		}
		if s.inputWarnings == nil {
			s.inputWarnings = slices.Clone(x.inputWarnings)
		}
		x.mu.Unlock()
	}
	return r
}

// shrink returns a failure of the same kind from which no fault can be removed, and tries the guesses first. It gives up after a hang,
// which takes real time, and once the application has failed the test itself, as later runs can't be told from that one.
func (s *seedSearch) shrink(best trialResult, guesses [][]instanceFault) trialResult {
	last := best
	fails := func(rest []instanceFault) bool {
		if last.hung || last.reported || len(rest) >= len(best.faults) {
			return false
		}
		last = s.try(formatSelection(rest), s.shrinkAttempts)
		if !last.failed() || last.found.guarantee != best.found.guarantee {
			return false
		}
		best = last
		return true
	}
	for _, guess := range guesses {
		fails(guess)
	}
	for smaller := true; smaller && len(best.faults) > 2; {
		smaller = brokersim.DropChunks(best.faults, fails)
	}
	return best
}

// describe returns a failure's problems and faults.
func (s *seedSearch) describe(r trialResult) string {
	faults := "without any fault"
	if len(r.faults) > 0 {
		faults = fmt.Sprintf("with %d of its %d faults:\n%s", len(r.faults), len(r.drawn), formatEvents(r.struck, len(r.struck)))
	}
	return strings.Join(append(r.problems, fmt.Sprintf("seed %d fails %s", s.seed, faults)), "\n")
}

const noFaults = "none"

func formatSelection(faults []instanceFault) string {
	var numbers []string
	for _, f := range faults {
		numbers = append(numbers, strconv.Itoa(f.number))
	}
	return cmp.Or(strings.Join(numbers, ","), noFaults)
}

// selectFaults returns the faults that a result of formatSelection names, or all for "".
func selectFaults(all []instanceFault, numbers string) (selected []instanceFault, err error) {
	switch numbers {
	case "":
		return all, nil
	case noFaults:
		return nil, nil
	}
	for number := range strings.SplitSeq(numbers, ",") {
		n, err := strconv.Atoi(number)
		at := slices.IndexFunc(all, func(f instanceFault) bool { return f.number == n })
		if err != nil || at < 0 {
			return nil, fmt.Errorf("got %q, want %q or numbers from 1 to %d with commas", numbers, noFaults, len(all))
		}
		selected = append(selected, all[at])
	}
	return selected, nil
}
