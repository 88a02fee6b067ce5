package sim_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	built "github.com/troupe/troupe/test/program"
)

// A real day runs the ways of the ordinary day (day_test.go) against real processes, with TLS, authentication and ACLs. Several ways share
// a cluster and its operations, each with its own topic, group and users. The oracle judges nothing that depends on the machine's speed.
//
//	day_real_plan_test.go        what a seed draws
//	day_real_operations_test.go  the table of operations; day_real_crowd_test.go has those in which other clients crowd a node
//	day_real_audience_test.go    the tails and event streams of a crowd
//	day_real_cluster_test.go     the secured cluster; day_login_test.go has the clients' settings for it
//	day_real_run_test.go         the course of a day; day_real_truth_test.go writes and watches the topics
//	day_real_table_test.go       the figures with which it ends
//	day_librdkafka_test.go       the ways that the simulator can't run

var (
	dayWays   = flag.String("day.ways", "", "a regular `expression` for the ways of each real day, in place of the drawn ones")
	dayBinary = flag.String("day.binary", "", "the `binary` that real days test; by default this checkout's")
	dayFrom   = flag.String("day.from", "", "the `binary` that real days upgrade from; by default that of -day.binary, or the last release")
	dayTable  = flag.String("day.table", "", "a `file` for the table with which the real days end")
)

// longRealSeeds are the days of the long set. Together they have a crowd, a freeze, an upgrade, a pair, and a worker with tokens.
var longRealSeeds = []uint64{4, 7}

func TestRealDay(t *testing.T) {
	long.NeedPython(t, "confluent_kafka")
	choice := realChoice{chosen(), *dayWays}
	checkRealChoice(t, choice)
	b := binaries{*dayBinary, cmp.Or(*dayFrom, *dayBinary)}
	if b.tested == "" {
		b.tested = built.Troupe(t)
	}
	if b.previous == "" {
		b.previous = built.ReleasedTroupe(t)
	}
	table, shownBy := costTable{}, map[*exception]string{}
	for _, seed := range realSeeds() {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			for _, h := range checkRealDay(t, b, drawRealDay(seed, choice), shownBy) {
				table.add(h)
			}
		})
	}
	t.Logf("what the operations have cost:\n%v", table)
	if *dayTable != "" {
		if err := os.WriteFile(*dayTable, []byte(table.String()), 0o600); err != nil {
			t.Error(err)
		}
	}
	if *daySeeds > 0 && *daySeed == 0 && choice == (realChoice{}) && *dayBinary == "" {
		checkKnownFaultsShow(t, realFaults, shownBy, func(t *testing.T, k *knownDay) { checkRealDay(t, b, k.realPlan(), shownBy) })
	}
}

// realSeeds returns -day.seeds days from -day.seed on.
func realSeeds() (seeds []uint64) {
	if *daySeed == 0 && *daySeeds == 0 {
		return longRealSeeds
	}
	for i := range uint64(max(*daySeeds, 1)) {
		seeds = append(seeds, max(*daySeed, 1)+i)
	}
	return seeds
}

// checkRealChoice rejects flags with which a day would pass without doing what they say.
func checkRealChoice(t *testing.T, c realChoice) {
	checkTraitNames(t)
	for _, name := range simulatedTraits {
		if strings.Contains(c.traits, name) {
			t.Fatalf("invalid -day.traits: got %q, which only simulated days have", name)
		}
	}
	if c.publisher != "" && findPublisher(c.publisher) == nil {
		t.Fatalf("invalid -day.publisher: got %q, want a name from publishingWays; librdkafka publishes beside its own group", c.publisher)
	}
	if _, err := regexp.Compile(c.ways); err != nil || len(drawRealDay(1, c).ways) == 0 {
		t.Fatalf("invalid -day.ways: got %q, want a regular expression that matches a way, such as 'NATS pull|REST'", c.ways)
	}
	var names []string
	for _, o := range realOperations {
		names = append(names, o.name)
	}
	isUpgraded := false
	for name := range strings.SplitSeq(c.operations, ",") {
		o := findRealOperation(name)
		switch {
		case name == "" || name == "none":
		case o == nil:
			t.Fatalf("invalid -day.operations: got %q, want none, one of %q, or a pair such as freeze+upgrade", name, names)
		case slices.Contains(o.names(), opRollback) && !isUpgraded:
			t.Fatalf("invalid -day.operations: got %q without an upgrade before it", name)
		default:
			isUpgraded = isUpgraded || slices.Contains(o.names(), opUpgrade)
		}
	}
}

// checkRealDay runs a day, fails for each finding that has no exception, and returns the histories of its ways.
func checkRealDay(t *testing.T, b binaries, plan realPlan, shownBy map[*exception]string) []*history {
	t.Logf("%d ways on %d nodes: %s", len(plan.ways), plan.nodes(), plan.command(nil))
	ways, crowd := runRealDay(t, b, plan)
	for _, h := range ways {
		if h.isIncomplete {
			t.Logf("%s is not judged: the super user's reader has fallen behind the retention", h.plan.way.name)
		} else if failures := unexcused(t, h, shownBy); len(failures) > 0 {
			t.Errorf("%s\nRepeat it, or try its way alone:\n    %s\n    %s", h.story(&failures[0]), plan.command(nil),
				plan.command(h.plan.way))
		}
	}
	for _, h := range crowd {
		if failures := unexcused(t, h, shownBy); len(failures) > 0 {
			t.Errorf("a reader of the crowd: %s\nRepeat it with:\n    %s", h.story(&failures[0]), plan.command(nil))
			break
		}
	}
	return ways
}
