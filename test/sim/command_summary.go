package sim

import (
	"fmt"
	"slices"
	"strings"
)

// summarize adds the counts of a trial that has ended, and warnings if it has passed.
func (s *commandStage) summarize(r *CommandResult, passed bool) {
	all, waiting, history := s.trial.records.snapshot()
	r.Records = len(all) - len(waiting)
	r.Repeats = len(history) - r.Records
	r.DeadLetters = len(findDeadLetters(history))
	if s.writesUnseen() {
		rows, _ := s.readStored()
		for _, record := range all {
			r.Repeats += max(0, rows[record.id]-1)
		}
	}
	if !passed {
		return
	}
	warn := func(format string, args ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...)) }
	if text := s.lookupWarning.Load(); text != nil {
		warn("%s", *text)
	}
	if skipped := s.skippedInDoubt(); len(skipped) > 0 && s.command.Lookup == "" && s.command.Stored == "" {
		warn("records were never reported (%d, first %q): an instance exited while it had them, and the next owner skipped them. They "+
			"are lost unless they are in the application's database, which --stored checks", len(skipped), skipped[0].id)
	}
	ordered := s.inKnownOrder(withoutDeadLetters(history))
	if f := findOvertaken(ordered, "--ordered makes that a failure"); f != nil && !s.command.Ordered {
		warn("the order per key is not kept: record %q %s", f.record.id, f.text)
	}
	if n := s.broker.countGroups(); n > len(s.command.topics()) {
		warn("the application has joined %d groups, and a report or commit of any of them counts. Instances share the work and "+
			"rebalance only if they have the same group.id", n)
	}
	var crashed []string
	for _, i := range s.started() {
		if i.crashed.Load() && !i.hadOutage.Load() {
			crashed = append(crashed, fmt.Sprintf("%s (%s)", i.name, i.exitStatus()))
		}
	}
	if len(crashed) > 0 {
		warn("instances have exited by themselves, and were restarted: %s. To fail then and see their output, pass --allow-exits never",
			strings.Join(crashed, ", "))
	}
	if s.printsReports.Load() && slices.ContainsFunc(s.started(), func(i *commandInstance) bool { return i.relayed.Load() }) {
		warn("the application's output passes through a pipe or a file, so its writes can't be slowed down, and fewer bugs are found")
	}
}
