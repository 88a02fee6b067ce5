package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/mattn/go-isatty"

	"github.com/troupe/troupe/actors/clock"
)

// ProgressEvery is the interval at which a command that waits checks the progress.
const ProgressEvery = 500 * time.Millisecond

// Step is the progress of something that a command waits for.
type Step struct {
	Done, All int64
	Says      string
	Finished  bool
	// Err is the reason why it will never finish.
	Err error
}

// Progress calls look at intervals until the step is finished, and shows it: on a terminal as a bar, elsewhere as a
// line after each change, and not at all if out is nil.
func Progress(ctx context.Context, out io.Writer, look func(context.Context) (Step, error)) error {
	bar := IsTerminal(out)
	shown := ""
	for {
		now, err := look(ctx)
		if ctx.Err() != nil {
			return stoppedWaiting(ctx)
		}
		if err == nil {
			err = now.Err
		}
		if err != nil {
			return err
		}
		line := now.Says
		if bar {
			line = fmt.Sprintf("%s %s", Drawn(now), now.Says)
		}
		if out != nil && line != shown {
			if bar {
				fmt.Fprintf(out, "\r\x1b[K%s", line)
			} else {
				fmt.Fprintln(out, line)
			}
			shown = line
		}
		if now.Finished {
			if bar {
				fmt.Fprintln(out)
			}
			return nil
		}
		if !clock.Sleep(ctx, clock.System(), ProgressEvery) {
			return stoppedWaiting(ctx)
		}
	}
}

func stoppedWaiting(ctx context.Context) error {
	return fmt.Errorf("stopped waiting (%w); the cluster continues with the change: see `troupe cluster status`", context.Cause(ctx))
}

// Drawn returns a bar of 20 characters.
func Drawn(s Step) string {
	const places = 20
	filled := int64(0)
	switch {
	case s.Finished:
		filled = places
	case s.All > 0:
		filled = min(places*s.Done/s.All, places)
	}
	return "[" + strings.Repeat("#", int(filled)) + strings.Repeat(".", int(places-filled)) + "]"
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}
