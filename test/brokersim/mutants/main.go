// Command mutants removes guards from the broker, one at a time, and checks that the simulator notices.
//
//	go run ./test/brokersim/mutants                        runs every mutant with its plan
//	go run ./test/brokersim/mutants -only vote -seeds 100  runs ordinary seeds
//	go run ./test/brokersim/mutants -only vote -aim -save  runs seeds with faults aimed at the mutant, and saves a failing plan
//
// The plan of a mutant is in testdata, under the mutant's name. It passes with the guard and fails without it.
//
// # Assertions and checkers
//
// The mutants are built with all assertions (wal/invariants), which are silenced: the first that fails is noted, and the run
// goes on. So one run shows that a checker finds the mutant on its own, and whether an assertion was first. The report
// says that for each mutant, and ends with the totals.
//
// # Guards that back each other up
//
// Some guards are backed up by others, so that removing only one changes nothing visible. These are removed together:
//
//   - The term of an entry is checked again before its producer gets a success. A leader that steps down answers
//     everything in flight before anything can replace it, so the check finds nothing.
//   - News of a link precedes later raft messages. Only followers that have promised hear it late, and they go by their session.
//   - Proposals are not forwarded. A replica that does not lead makes none, and has no replicas in sync.
//   - The checksum of an entry is verified when a log is opened. Readers verify it too, and have the replica repaired.
//   - A replica that has forgotten what it acknowledged is replaced as soon as a leader counts on that.
//   - A replica belongs to its node's directory. A node whose disk was lost gets another replica at once, and the newer
//     one counts.
//
// # Guards that the simulator does not find
//
// These have no plan, and a run that includes one exits with 1 unless a seed happens to find it.
//
//   - The term of an append's answer is tested by TestStepIgnoreOldTermMsg in raft.
//   - A vote is kept, and is synced before votes are requested. To break this, a second vote would have to be given
//     between two syncs of one disk.
//   - A reopened voter keeps its vote, all members know the end of a move, and a leader without contact is not
//     replaced. found_test.go tests these, and TestReopenedVoterRespectsEarlierLease in partitions/replica.
//   - Outdated requests for promises, and late messages of an aborted transfer, are ignored. Simulated lanes keep their order.
//     partitions/replica/fortify_test.go and partitions/leadership/promise_model_test.go test these.
//   - Transferred files have checksums. The simulator flips no bits on links. TestDamagedDataIsRequestedAgain in wal
//     and TestFileTransferSurvivesBadLink in partitions test them.
//   - The aborted transactions of a log are cut with it. Raft never takes back what was applied, so no fault leads there.
//     TestAbortedTransactionsAreTruncatedAndDroppedWithLog in wal tests it.
//
// The command does not change the sources: it compiles copies of files (go build -overlay), with all mutants in one
// program. It is an error if a guard is no longer in the sources, which a test also checks. If nothing finds a mutant,
// the simulator has a gap, or the guard is backed up by another one.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"time"

	"github.com/troupe/troupe/test/internal/mutation"
)

var (
	only    = flag.String("only", "", "the mutants whose name holds this")
	seeds   = flag.Uint64("seeds", 0, "how many seeds to try; 0: the mutant's plan, or 60 if it has none")
	from    = flag.Uint64("from", 1, "the first seed")
	aim     = flag.Bool("aim", false, "the seeds have only the faults that aim at the mutant")
	save    = flag.Bool("save", false, "make the plan of a red seed small, and keep it as the mutant's")
	built   = flag.String("built", "", "a program with all mutants in it from an earlier run; if there is none it is kept there")
	variant = flag.Uint64("variant", 0, "what to add to the seed of the mutant's plan")
	play    = flag.String("play", "", "look for what is red in this program, which is the mutant of that name")
)

// gcPercent has the collector run seldom: a simulation makes much garbage and holds little.
const gcPercent = 400

func main() {
	flag.Parse()
	debug.SetGCPercent(gcPercent)
	if *play != "" {
		os.Exit(hunt(find(*play)))
	}
	missed, err := all()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	if err != nil || missed > 0 {
		os.Exit(1)
	}
}

// all tries the selected mutants, and counts those that were not found.
func all() (missed int, err error) {
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	program := *built
	if _, err := os.Stat(program); err != nil {
		if program == "" {
			program = filepath.Join(dir, "mutants")
		}
		if err := build(dir, program); err != nil {
			return 0, err
		}
	}
	tried, asserted := 0, 0
	for _, m := range mutants {
		if !strings.Contains(m.name, *only) {
			continue
		}
		v, err := m.judge(program)
		if err != nil {
			return missed, fmt.Errorf("%s: %w", m.name, err)
		}
		if tried++; !v.found {
			missed++
		}
		if v.assertion != "" {
			asserted++
		}
	}
	fmt.Printf("%d mutants: checkers find %d, and an assertion fails first for %d\n", tried, tried-missed, asserted)
	return missed, nil
}

// verdict is what has caught a mutant.
type verdict struct {
	// found: a checker has found it, or the broker has panicked, with assertions silenced.
	found bool
	// assertion is the invariant that has failed before that, or "".
	assertion string
}

// judge tries the mutant's plan with several seeds, until it has been caught in all expected ways, or searches for a plan.
// What is red without the guard must be green with it.
func (m mutant) judge(program string) (all verdict, err error) {
	if _, err := m.plan(); err != nil || *seeds > 0 {
		return m.try(program, 0)
	}
	want := caughtByAssertion[m.name]
	for variant := range uint64(planVariants) {
		v, err := m.try(program, variant)
		before := all
		all.found = all.found || v.found
		if v.assertion != "" && (all.assertion == "" || v.assertion == want) {
			all.assertion = v.assertion
		}
		if err == nil && all != before {
			err = m.keeps(variant)
		}
		if err != nil || all.found && (want == "" || all.assertion == want) {
			return all, err
		}
	}
	return all, nil
}

// firstAssertion returns the invariant that has failed before any checker, given a hunt's standard error, or "".
func firstAssertion(notes string) string {
	notes, _, _ = strings.Cut(notes, checkerNote)
	_, invariant, _ := strings.Cut(notes, assertionNote)
	invariant, _, _ = strings.Cut(invariant, "\n")
	return invariant
}

// try hunts for the mutant in a child process.
func (m mutant) try(program string, variant uint64) (v verdict, err error) {
	began := time.Now()
	var said strings.Builder
	hunter := exec.Command(program, "-play", m.name, fmt.Sprint("-seeds=", *seeds), fmt.Sprint("-from=", *from), fmt.Sprint("-aim=", *aim),
		fmt.Sprint("-save=", *save), fmt.Sprint("-variant=", variant))
	hunter.Stderr, hunter.Env = &said, mutation.Environ(m.name)
	out, err := hunter.Output()
	what := strings.TrimSpace(string(out))
	v.assertion = firstAssertion(said.String())
	var code *exec.ExitError
	switch {
	case err == nil:
	case !errors.As(err, &code):
		return v, err
	case code.ExitCode() == huntFound:
		v.found = true
	case strings.Contains(said.String(), "panic: "):
		what, v.found = "by a panic", true
		if runs := runNote.FindAllString(said.String(), -1); len(runs) > 0 {
			what = runs[len(runs)-1] + ", " + what
		}
	default:
		return v, fmt.Errorf("%w: %s", err, said.String())
	}
	fmt.Printf("%-40s %s (%.0f s)\n", m.name, what, time.Since(began).Seconds())
	if v.assertion != "" {
		fmt.Printf("%-40s first: assertion %q\n", "", v.assertion)
	} else if v.found {
		fmt.Printf("%-40s first: checker\n", "")
	}
	if *save && code != nil && code.ExitCode() == huntFound {
		return v, m.keeps(0)
	}
	return v, nil
}

// runNote matches the line with which a hunt begins a run.
var runNote = regexp.MustCompile(`(?m)^(its plan|seed \d+)$`)
