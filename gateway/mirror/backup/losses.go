package backup

import (
	"fmt"
	"strings"
)

// A backup is often made by a script that reads only its exit code, and what it lacks shows when the original is gone. So an incomplete
// backup fails, unless the operator accepts that.

// lacks notes something that the backup should have, with the remedy.
func (b *backingUp) lacks(format string, args ...any) {
	b.losses = append(b.losses, fmt.Sprintf(format, args...))
}

// checkLosses fails for what lacks has noted, or warns of it if it is accepted.
func (b *backingUp) checkLosses() error {
	losses := b.losses
	b.losses = nil
	if len(losses) > 0 && !b.AcceptLoss {
		return fmt.Errorf("%s\n--accept-loss continues anyway", strings.Join(losses, "\n"))
	}
	for _, loss := range losses {
		fmt.Fprintf(b.Says, "warning: %s\n", loss)
	}
	return nil
}
