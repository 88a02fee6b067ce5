package sim_test

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

// An ordinary day crosses each way to consume and to publish with the operations that every cluster goes through. A way and a seed
// determine the day: the topic, the clients' options, a way to publish, a few operations, and some traits. The clients only report what
// they see, and one oracle judges that afterwards. In reading order:
//
//	day_ways_test.go        the table of ways; day_nats_test.go, day_kafka_test.go, day_http_test.go and so on have their clients
//	day_operations_test.go  the table of operations, and what each may cost; day_faults_test.go has the faults of nodes, and pairs
//	day_traits_test.go      the table of what makes a whole day rougher; day_data_test.go writes such records
//	day_oracle_test.go      the rules; day_silence_test.go has those about time, and day_claims_test.go those about commits
//	day_exceptions_test.go  the table of findings that don't fail the test, and why; day_known_test.go has those that are faults
//	day_plan_test.go        what a seed draws
//	day_run_test.go         a day's clients; day_simulated_test.go has its course, and day_load_test.go writes and watches the topic
//	day_client_test.go      what a client is given, and how it reports; day_balancer_test.go is in front of it
//	day_history_test.go     what the oracle knows; day_story_test.go tells it
//	day_real_test.go        the same clients and oracle on real nodes
//
// Clients have goroutines, so a seed repeats the operations and their targets, but not each interleaving.

var (
	daySeeds      = flag.Int("day.seeds", 0, "ordinary days for each way; if all ways run, a known fault that no day shows fails the test")
	daySeed       = flag.Uint64("day.seed", 0, "run only the ordinary day with this seed, and log its story")
	dayOperations = flag.String("day.operations", "", "the operations of each ordinary day in place of the drawn ones, separated by commas")
	dayTraits     = flag.String("day.traits", "", "the same for its traits")
	dayPublisher  = flag.String("day.publisher", "", "the same for its way to publish")
	dayShrinks    = flag.Bool("day.shrink", true, "shrink the first failure of each way; otherwise list all failures")
)

func TestOrdinaryDay(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the goroutines take turns anyway, and waking a second thread costs a fifth more
	checkNames(t)
	shownBy := map[*exception]string{}
	var days int
	var simulated time.Duration
	for _, w := range ways {
		t.Run(w.name, func(t *testing.T) {
			if w.usesFranz && !sim.FranzLocksAreVirtual {
				t.Skip("franz-go needs -tags synctests")
			}
			for _, seed := range seedsOf(w) {
				passed := t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
					h := checkDay(t, drawDay(w, seed).choose(chosen()), shownBy)
					days, simulated = days+1, simulated+h.ended
				})
				if !passed && *dayShrinks {
					break
				}
			}
		})
	}
	t.Logf("%d days, %.1f simulated hours", days, simulated.Hours())
	if isSoak() {
		checkKnownFaultsShow(t, knownFaults, shownBy, func(t *testing.T, k *knownDay) { checkDay(t, k.plan(), shownBy) })
	}
}

func TestFixedFaultsStayFixed(t *testing.T) {
	long.Test(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, k := range fixedDays {
		t.Run(fmt.Sprint(k.way, "/seed=", k.seed), func(t *testing.T) {
			if findWay(k.way).usesFranz && !sim.FranzLocksAreVirtual {
				t.Skip("franz-go needs -tags synctests")
			}
			checkDay(t, k.plan(), map[*exception]string{})
		})
	}
}

func chosen() dayChoice { return dayChoice{*dayOperations, *dayTraits, *dayPublisher} }

// checkNames rejects a misspelt name in the flags, since a day would pass without it.
func checkNames(t *testing.T) {
	if p := findPublisher(*dayPublisher); *dayPublisher != "" && (p == nil || p.usesFranz && !sim.FranzLocksAreVirtual) {
		t.Fatalf("invalid -day.publisher: got %q, want a name from publishingWays, and -tags synctests for one over Kafka", *dayPublisher)
	}
	for name := range strings.SplitSeq(*dayOperations, ",") {
		if name != "" && name != "none" && findOperation(name) == nil {
			t.Fatalf("invalid -day.operations: got %q, want none, one of %q, or one of %q with %q and one of %q", name, namesOf(operations),
				pairedFaults, pairSeparator, pairedPlans)
		}
	}
	checkTraitNames(t)
}

func checkTraitNames(t *testing.T) {
	known := []string{"none"}
	for _, t := range traits {
		known = append(known, t.name)
	}
	for name := range strings.SplitSeq(*dayTraits, ",") {
		if name != "" && !slices.Contains(known, name) {
			t.Fatalf("invalid -day.traits: got %q, want one of %q", name, known)
		}
	}
}

// isSoak reports whether this run has chosen a number of days, as the seeds draw them, for all ways.
func isSoak() bool {
	allWays := sim.FranzLocksAreVirtual && !strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	return allWays && *daySeeds > 0 && *daySeed == 0 && chosen() == dayChoice{}
}

// longDays is the number of days of each way in the long set.
const longDays = 1

// seedsOf returns the days of a way in this run.
func seedsOf(w *way) (seeds []uint64) {
	if *daySeed != 0 {
		return []uint64{*daySeed}
	}
	count := *daySeeds
	if count == 0 {
		count = long.Size(w.defaultDays, longDays)
	}
	for i := range count {
		seeds = append(seeds, uint64(i+1))
	}
	return seeds
}

// unexcused judges a history, and fails for each finding that has no exception. It adds the others' rows to shownBy.
func unexcused(t *testing.T, h *history, shownBy map[*exception]string) (failures []finding) {
	for _, f := range judge(h) {
		e := exceptionFor(f, h.plan)
		if e == nil {
			failures = append(failures, f)
			t.Errorf("FAILS %v", f)
			continue
		}
		t.Logf("excepted: %v\n%s", f, e.reason)
		if shownBy[e] == "" {
			shownBy[e] = h.plan.name()
		}
	}
	return failures
}

// checkDay runs a day, and tells the story of its first failure.
func checkDay(t *testing.T, plan dayPlan, shownBy map[*exception]string) *history {
	h := runDay(t, plan)
	switch failures := unexcused(t, h, shownBy); {
	case len(failures) > 0:
		shrunk, f := shrinkDay(t, h, failures[0])
		t.Errorf("%s\nRepeat it with:\n    %s", shrunk.story(&f), shrunk.plan.command())
	case *daySeed != 0:
		t.Log(h.story(nil))
	}
	return h
}

// shrinkDay leaves out one operation or trait after the other, as long as the day still has a finding like f.
func shrinkDay(t *testing.T, h *history, f finding) (*history, finding) {
	if !*dayShrinks {
		return h, f
	}
	for _, choice := range h.plan.simpler() {
		plan := drawDay(h.plan.way, h.plan.seed).choose(choice) // as its command does
		shorter := runDay(t, plan)
		for _, again := range judge(shorter) {
			if again.symptom == f.symptom && again.way == f.way && exceptionFor(again, plan) == nil {
				return shrinkDay(t, shorter, again)
			}
		}
	}
	return h, f
}

// knownTries is how often the day of a known fault is run until it shows the fault, which may need a certain interleaving.
const knownTries = 10

// checkKnownFaultsShow fails for each known fault that neither a day so far nor its own has shown, since its row would hide its return.
func checkKnownFaultsShow(t *testing.T, rows []*exception, shownBy map[*exception]string, run func(*testing.T, *knownDay)) {
	for _, e := range rows {
		for try := 0; try < knownTries && shownBy[e] == ""; try++ {
			t.Run(fmt.Sprint(e.known.way, "/seed=", e.known.seed), func(t *testing.T) { run(t, e.known) })
		}
		if shownBy[e] == "" {
			t.Errorf("no day shows this known fault; if it is fixed, delete its row: %s\nIt was shown by %+v", e.reason, *e.known)
		} else {
			t.Logf("%s shows the known fault: %s", shownBy[e], e.reason)
		}
	}
}
