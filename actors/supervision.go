package actors

import (
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

// The default backoff doubles from minBackoff up to maxBackoff.
const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 30 * time.Second
	// healthyAfter is how long an actor must have run for its next failure to count as the first of a row.
	healthyAfter = time.Minute
)

func defaultRestart(n int) (time.Duration, bool) {
	if n > 9 {
		return maxBackoff, true
	}
	return min(minBackoff<<(n-1), maxBackoff), true
}

// failed is called on the actor's step after one of its methods, or New, has panicked with reason. It ends the
// incarnation. The supervisor decides whether there is another one.
func (c *cell) failed(reason any, stack []byte) {
	current := c.mailbox.current
	c.mailbox.current = nil
	err := panicError(reason)
	if c.assertion = assertionIn(err); c.assertion != nil {
		c.reportAssertion(c.assertion, current, stack)
	} else {
		c.logFailure(err, current, stack)
	}
	if current != nil {
		c.system.refuse(current, failedError(c.spec.Name, err))
	}
	c.countFailure()
	c.endIncarnation()
	c.mailbox.invoker.EscalateFailure(err, nil)
}

func (c *cell) logFailure(err error, current any, stack []byte) {
	event := c.logger().Error().Err(err).Uint64("incarnation", c.incarnation)
	if current != nil {
		event.Type("message", current)
	}
	if !errors.As(err, new(explainedFailure)) {
		event.Bytes("stack", stack)
	}
	event.Msg("the actor has failed")
}

// panicError turns the value of a panic into an error.
func panicError(reason any) error {
	if err, ok := reason.(error); ok {
		return err
	}
	return fmt.Errorf("panic: %v", reason)
}

// countFailure updates the number of consecutive failures.
func (c *cell) countFailure() {
	if c.healthy && c.system.clock.Now().Sub(c.healthySince) >= healthyAfter {
		c.failures = 0
	}
	c.healthy = false
	c.failures++
}

// supervisor is protoactor's strategy for all actors of a system. It asks the actor's Spec how long to wait, and waits
// on the system's clock. Protoactor's own backoff strategy uses the global random source and the machine's clock.
type supervisor struct{ system *System }

var _ actor.SupervisorStrategy = supervisor{}

// HandleFailure is called on the failed actor's step, after its mailbox has been suspended.
func (s supervisor) HandleFailure(_ *actor.ActorSystem, guardian actor.Supervisor, child *actor.PID, _ *actor.RestartStatistics, reason,
	_ any) {
	c := s.system.find(child.Id)
	wait, again := c.nextIncarnation(reason)
	if !again {
		guardian.StopChildren(child)
		return
	}
	// The restart is posted to the mailbox directly. If the actor has been stopped in the meantime, the mailbox drops
	// it; sent to the PID it would become a dead letter.
	restart := func() { c.mailbox.PostSystemMessage(&actor.Restart{}) }
	if wait <= 0 {
		restart()
		return
	}
	c.restartTimer = s.system.clock.AfterFunc(wait, restart)
}

// nextIncarnation returns how long to wait for the next incarnation after a failure, or false if there is none.
func (c *cell) nextIncarnation(reason any) (wait time.Duration, again bool) {
	if c.assertion != nil {
		return 0, c.useStandby()
	}
	if wait, again = c.spec.Restart(c.failures); !again {
		c.logger().Error().Int("failures", c.failures).AnErr("last", panicError(reason)).
			Msg("the actor fails again and again: it is stopped")
	}
	return wait, again
}
