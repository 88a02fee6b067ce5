package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/mattn/go-isatty"
)

// progressEvery is the interval at which a command that waits checks the progress.
const progressEvery = 500 * time.Millisecond

// step is the progress of something that a command waits for.
type step struct {
	done, all int64
	says      string
	finished  bool
	// err is the reason why it will never finish.
	err error
}

// progress calls look at intervals until the step is finished, and shows it: on a terminal as a bar, elsewhere as a
// line after each change, and not at all if out is nil.
func progress(ctx context.Context, out io.Writer, look func(context.Context) (step, error)) error {
	bar := isTerminal(out)
	shown := ""
	for {
		now, err := look(ctx)
		if ctx.Err() != nil {
			return stoppedWaiting(ctx)
		}
		if err == nil {
			err = now.err
		}
		if err != nil {
			return err
		}
		line := now.says
		if bar {
			line = fmt.Sprintf("%s %s", drawn(now), now.says)
		}
		if out != nil && line != shown {
			if bar {
				fmt.Fprintf(out, "\r\x1b[K%s", line)
			} else {
				fmt.Fprintln(out, line)
			}
			shown = line
		}
		if now.finished {
			if bar {
				fmt.Fprintln(out)
			}
			return nil
		}
		select {
		case <-time.After(progressEvery):
		case <-ctx.Done():
			return stoppedWaiting(ctx)
		}
	}
}

func stoppedWaiting(ctx context.Context) error {
	return fmt.Errorf("stopped waiting (%w); the cluster continues with the change: see `troupe cluster status`", context.Cause(ctx))
}

// drawn returns a bar of 20 characters.
func drawn(s step) string {
	const places = 20
	filled := int64(0)
	switch {
	case s.finished:
		filled = places
	case s.all > 0:
		filled = min(places*s.done/s.all, places)
	}
	return "[" + strings.Repeat("#", int(filled)) + strings.Repeat(".", int(places-filled)) + "]"
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}
