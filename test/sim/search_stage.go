package sim

import "time"

// stage is where a trial runs: in the simulation for Search, or with real processes for SearchCommand.
type stage interface {
	ensureTopic(name string)
	start(name string) appInstance
	// awaitStarts waits for instances that take time to start.
	awaitStarts()
	// awaitRebalance gives a rebalance in progress some time to end.
	awaitRebalance()
	// prepareJoin is called before an instance is added, which should find the others at work.
	prepareJoin()
	// holdDeliveries is called around publishing, for a stage that must know a record's offset before the application does.
	holdDeliveries() (release func())
	canInject(action instanceAction) bool
	// lookUpDoubts ends the trial if a record that nobody has reported is not in the application's database.
	lookUpDoubts()
	// awaitPatiently reports whether a condition holds within a timeout, which may last longer on a busy machine.
	awaitPatiently(timeout time.Duration, holds func() bool) bool
	// awaitProgress waits while the application makes progress, and returns the records that it should have processed and has not.
	awaitProgress() (waiting []*inputRecord)
	// inKnownOrder leaves out of a history what may have been processed long before it was counted.
	inKnownOrder(history []processing) []processing
	// explainSilence names the likely mistake if nothing is processed.
	explainSilence() string
	// quoteOutput returns what an instance has printed last, as lines that continue a message.
	quoteOutput(instance string) string
	// announce shows the trial's progress.
	announce(text string)
	// fail records a problem, which ends the trial.
	fail(format string, args ...any)
}

// hints name a stage's options in messages.
type hints struct{ order, progress, lag, selection string }

// appInstance is a running copy of the application.
type appInstance interface {
	label() string
	Kill()
	isKilled() bool
	Pause()
	Resume()
	Disconnect()
	Reconnect()
	beginStop()
	awaitStop()
	// freeze holds back the instance's traffic until thaw or Resume. It must not wait.
	freeze()
	thaw()
	// expireSession may spare the wait for the session timeout of an instance that has a fault.
	expireSession()
	// enterOutage is called when an outage is armed, or when the instance starts in one.
	enterOutage(o *outage)
	// After exited is closed, reap ends what is left of the instance. explainExit is for an exit that no fault has caused, and ends the
	// trial if a restart makes no sense.
	exited() <-chan struct{}
	reap()
	explainExit() string
}
