package actors

import (
	"errors"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/wal/invariants"
)

// StateLogger is an Actor whose state is logged when one of its assertions fails.
type StateLogger interface {
	// LogState adds a bounded number of fields to a log line, and never records or credentials. It is called before
	// Stopped, on state that may be inconsistent.
	LogState(e *zerolog.Event)
}

// FailedAssertion returns, in Stopped, the assertion that has ended this incarnation. It is nil after any other end.
func (c *Context) FailedAssertion() error {
	if f := c.cell.assertion; f != nil {
		return f
	}
	return nil
}

// assertionIn returns the failed assertion that a panic or an error is due to, or nil.
func assertionIn(reason any) *invariants.Failure {
	f, _ := errors.AsType[*invariants.Failure](panicError(reason))
	return f
}

// reportAssertion logs and counts a failed assertion. current is the message that was being handled, or nil.
func (c *cell) reportAssertion(f *invariants.Failure, current any, stack []byte) {
	event := c.logger().Error().Str("invariant", f.Invariant)
	if f.Values != "" {
		event.Str("values", f.Values)
	}
	if current != nil {
		event.Type("handling", current)
	}
	if a, ok := c.actor.(StateLogger); ok {
		c.system.callSafely(func() {
			state := zerolog.Dict()
			a.LogState(state)
			event.Dict("state", state)
		}, "logging the state of actor "+c.spec.Name)
	}
	event.Bytes("stack", stack).Msg("assertion failed: the actor is stopped until the node restarts; please report this bug")
	c.system.failedAssertions.Add(1)
	if report := c.system.assertionFailed; report != nil {
		report(c.spec.Name, f)
	}
}

// useStandby makes the standby the next incarnation after a failed assertion, and reports whether there is one.
func (c *cell) useStandby() bool {
	standby, failure := c.spec.Standby, c.assertion
	if standby == nil {
		return false
	}
	c.spec.New, c.spec.Standby = func() Actor { return standby(failure) }, nil
	return true
}
