package sim

import "slices"

const (
	noCrash = "no crash"
	// maxFalseStarts is how often in a row an instance may exit before it consumes, or before anything is processed.
	maxFalseStarts = 3
	// maxCrashes without an excuse fail a trial. A single one may follow from an error that only the client has seen.
	maxCrashes = 3
)

func (i *commandInstance) explainExit() string {
	if i.killed.Load() {
		return "a kill"
	}
	i.crashed.Store(true)
	exit := i.exitStatus() + i.printed.quote(i.name)
	if _, _, history := i.trial.records.snapshot(); len(history) > 0 && i.consumes.Load() {
		i.checkCrashes(exit)
	} else {
		i.checkFalseStarts(exit, len(history) > 0)
	}
	return exit
}

func (i *commandInstance) checkCrashes(exit string) {
	unexcused := slices.DeleteFunc(i.stage.started(), func(i *commandInstance) bool {
		return !i.crashed.Load() || !i.consumes.Load() || i.excused.Load() || i.tree.Wait() == nil
	})
	switch x, allowed := i.trial, i.stage.command.AllowExits; {
	case allowed == "never":
		x.setFinding(finding{guarantee: noCrash, instance: i.name})
		x.abort("instance %s has exited by itself, with %s", i.name, exit)
	case allowed == "" && len(unexcused) >= maxCrashes:
		x.setFinding(finding{guarantee: noCrash, instance: i.name})
		x.abort("%d instances have crashed without a fault or an error of their own, last %s with %s", len(unexcused), i.name, exit)
	}
}

func (i *commandInstance) checkFalseStarts(exit string, anyProcessed bool) {
	runs := inSlot(i.stage.started(), i.slot)
	consumes := func(i *commandInstance) bool { return i.consumes.Load() }
	isExplained := func(i *commandInstance) bool {
		return !i.crashed.Load() || anyProcessed && (consumes(i) || i.excused.Load())
	}
	if len(runs) < maxFalseStarts || slices.ContainsFunc(runs[len(runs)-maxFalseStarts:], isExplained) {
		return
	}
	hint := i.findCause()
	if hint == "" && i.tree.Wait() == nil {
		hint = "the command must keep running until it gets a signal"
	}
	if !i.connected.Load() {
		exit += "\nit has never connected to the address in KAFKA_BOOTSTRAP_SERVERS"
	}
	i.trial.abort("instance %s has exited %d times in a row, last with %s%s", i.slot, maxFalseStarts, exit, formatHint(hint))
}
