package main

import (
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func isConnectionFlag(name string) bool {
	return slices.Contains(cli.CredentialFlags, name) || name == "bootstrap" || name == "operator" || name == "registry"
}

func TestEveryCommandAndFlagHasATrialOrAReason(t *testing.T) {
	all := commands(manualRoot(), "", map[string]*cobra.Command{})
	for name := range all {
		group, _, _ := strings.Cut(name, " ")
		listed := untried[name] != "" || untried[group] != ""
		if _, tried := trials[name]; !tried && !listed && connects(name) {
			t.Errorf("troupe %s: got no trial, want one in trials, or a reason in untried", name)
		}
	}
	eachFlag(func(c *cobra.Command, f *pflag.Flag) {
		trial, tried := trials[cli.PathOf(c)]
		combined := slices.Contains(strings.Fields(strings.ReplaceAll(strings.Join(trial.selectors, " "), "|", " ")), "--"+f.Name)
		if tried && !combined && !isConnectionFlag(f.Name) && !slices.Contains(strings.Fields(notCombined), f.Name) {
			t.Errorf("%s --%s: got it in no combination, want it among the trial's selectors, or in notCombined", c.CommandPath(), f.Name)
		}
	})
	t.Logf("%d commands, of which %d have a trial", len(all), len(trials))
}

// Exit code 0 means that all that was named has been done or listed, and nothing else. A failure names what has changed.
func TestCommandsDoWhatWasTypedOrSayWhatTheyDid(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := startTrialCluster(t)
	var healthy, faulty, misspelt, frozen, stopped []*attempt
	var pairs [][2]*attempt
	for _, name := range cli.SortedKeys(trials) {
		trial := trials[name]
		shared := c.newWorld(trial, secondRole)
		try := func(line string) *attempt {
			if trial.changes || trial.writes {
				return c.newWorld(trial, secondRole).attempt(name, line)
			}
			return shared.attempt(name, line)
		}
		healthy = append(healthy, try(trial.line), try("--json "+trial.line))
		if !trial.changes && !trial.writes {
			frozen = append(frozen, try(trial.line))
		}
		for _, line := range misspeltLines(name) {
			misspelt = append(misspelt, shared.attempt(name, line))
		}
		for _, lines := range combinedLines(trial) {
			pairs = append(pairs, [2]*attempt{try(lines[0]), try(lines[1])})
		}
		for _, fault := range trial.faults {
			a := c.newWorld(trial, fault).attempt(name, trial.line)
			if fault != offlineRole {
				faulty = append(faulty, a)
				continue
			}
			stopped = append(stopped, a)
			if !trial.changes {
				frozen = append(frozen, a.world.attempt(name, trial.line))
			}
		}
	}
	c.build()

	c.runAll(misspelt, "1m")
	for _, a := range misspelt {
		if a.code == cli.ExitDone {
			a.fail(t, "an error for the misspelt value, or the flag in freeText")
		}
	}
	c.runAll(slices.Concat(healthy, faulty), "1m")
	for _, a := range healthy {
		a.checkHealthy(t)
	}
	var combined []*attempt
	for _, pair := range pairs {
		combined = append(combined, pair[:]...)
	}
	c.runAll(combined, "1m")
	for _, pair := range pairs {
		if pair[0].code == cli.ExitDone && pair[0].outcome() == pair[1].outcome() {
			pair[0].fail(t, "an error, or another result than that of "+pair[1].line)
		}
	}
	// The rule holds whether or not the other nodes respond within this timeout, since these commands change nothing.
	c.whileFrozen(func() {
		c.runEach(frozen, "2s")
		poll.NoError(t, func() error { // it is given up before the timeout, which is then left for the others
			_, _, got := c.execute("admin", "txn list --timeout 1s", "")
			return poll.Want(strings.Contains(got, "the node does not respond"), "got %s, want the frozen node given up", got)
		})
	})
	c.stopLastNode()
	c.runAll(stopped, "8s")
	for _, a := range slices.Concat(healthy, faulty, frozen, stopped) {
		a.checkRule(t)
	}
	for _, a := range stopped {
		a.checkOthersAreServed(t, c)
	}
	t.Logf("%d healthy runs, %d with a faulty target, %d misspelt, %d pairs of selectors, %d beside a frozen node, %d beside a stopped one",
		len(healthy), len(faulty), len(misspelt), len(pairs), len(frozen), len(stopped))
}

// misspeltLines returns the trial's line with a misspelt value for each flag that takes text.
func misspeltLines(name string) (lines []string) {
	c, _, _ := manualRoot(strings.Fields(name)...).Find(strings.Fields(name))
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && strings.HasPrefix(f.Value.Type(), "string") && !lookUpFlag(freeText, c, f) && !isConnectionFlag(f.Name) {
			rest := regexp.MustCompile(`--`+f.Name+` \S+`).ReplaceAllString(trials[name].line, "")
			lines = append(lines, "--"+f.Name+"=nonsuch "+rest)
		}
	})
	return lines
}

// combinedLines returns pairs of lines that have two selectors, and differ in the second. If their results are equal, it is ignored.
func combinedLines(trial trial) (pairs [][2]string) {
	for i, kept := range trial.selectors {
		fixed, other, _ := strings.Cut(kept, "|")
		if fixed == "" && trial.lists { // it selects nothing, whatever the other flag is
			continue
		} else if fixed == "" {
			fixed = other
		}
		for j, varied := range trial.selectors {
			if x, y, _ := strings.Cut(varied, "|"); i != j {
				pairs = append(pairs, [2]string{trial.bare + " " + fixed + " " + x, trial.bare + " " + fixed + " " + y})
			}
		}
	}
	return pairs
}

// timeWithoutZone matches a time of day that no zone follows.
var timeWithoutZone = regexp.MustCompile(`\d[ T]\d\d:\d\d:\d\d(\.\d+)?($|[^-+Z.\d ]| $| [^-+U])`)

func (a *attempt) checkHealthy(t *testing.T) {
	if a.code != cli.ExitDone {
		a.fail(t, "success")
	}
	if timeWithoutZone.MatchString(a.out + a.err) {
		a.fail(t, "a zone with each time")
	}
	if !strings.HasPrefix(a.line, "--json") {
		return
	}
	values := json.NewDecoder(strings.NewReader(a.out))
	err := values.Decode(new(any))
	isEmpty := errors.Is(err, io.EOF)
	for err == nil {
		err = values.Decode(new(any))
	}
	if isEmpty || !errors.Is(err, io.EOF) {
		a.fail(t, "JSON")
	}
}

func (a *attempt) checkRule(t *testing.T) {
	named := a.named()
	for _, target := range a.world.names {
		changed, mentioned := a.hasChanged(target), strings.Contains(a.out+a.err, target)
		switch {
		case !slices.Contains(named, target):
			if changed {
				a.fail(t, "no change of "+target)
			}
		case changed && !a.world.trial.changes:
			a.fail(t, "no change of "+target)
		case a.code != cli.ExitDone:
			if changed && !mentioned {
				a.fail(t, "the failure to name "+target+", which has changed")
			}
		case a.world.trial.changes && !changed && !(mentioned && a.world.isAbsent(target)):
			a.fail(t, "a failure, or a change of "+target)
		case !a.world.trial.changes && !mentioned && !(slices.Contains(quiet, a.command) && a.world.fault == secondRole):
			a.fail(t, "a failure, or "+target+" in the output")
		}
	}
}

// checkOthersAreServed checks that an offline B does not hold up A. A busy machine may need a longer timeout for that.
func (a *attempt) checkOthersAreServed(t *testing.T, c *trialCluster) {
	target := a.world.names[0]
	isServed := func() bool {
		return a.hasChanged(target) || !a.world.trial.changes && strings.Contains(a.out, target) || !slices.Contains(a.named(), target)
	}
	if !isServed() {
		if a.world.trial.allOrNothing {
			a.line = strings.ReplaceAll(a.line, "B", "A")
		}
		c.runAll([]*attempt{a}, "30s")
	}
	if !isServed() {
		a.fail(t, target+" done or listed, although another target is offline")
	}
}
