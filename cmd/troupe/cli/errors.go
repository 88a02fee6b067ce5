package cli

import (
	"errors"
	"fmt"
	"strings"
)

// Exit codes of the command.
const (
	ExitDone    = 0
	ExitFailed  = 1 // the command was valid, but has failed
	ExitMisused = 2 // invalid commands, flags, arguments or settings
	ExitStorage = 3 // serve: a sync has failed, so the data on the disk can't be trusted any more
	ExitUnmet   = 4 // produce: the condition does not hold; lookup: the key is absent

	ExitBrokenPipe = 141 // what a shell reports for a process that SIGPIPE has ended
	ExitHangup     = 129 // the same for SIGHUP
)

// ExitError is an error with an exit code of its own. If err is nil, the command has already reported the error.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// misuse is an error in the way the command was called.
type misuse struct{ error }

// Misuse marks an error as one in the way the command was called, which ends it with ExitMisused.
func Misuse(err error) error { return misuse{err} }

// Misusef is Misuse with the arguments of fmt.Errorf.
func Misusef(format string, args ...any) error { return misuse{fmt.Errorf(format, args...)} }

// IsMisuse reports whether an error, which must not be nil, is one in the way the command was called.
func IsMisuse(err error) bool {
	var m misuse
	if errors.As(err, &m) {
		return true
	}
	// Cobra's errors for unknown commands, and for flags that require or exclude each other, have no type of their
	// own.
	said := err.Error()
	return strings.HasPrefix(said, "unknown command") || strings.Contains(said, " flags in the group [")
}
