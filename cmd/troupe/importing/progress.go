package importing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/importer"
)

// copy runs the import, and shows its progress: on a terminal in one line that changes, elsewhere as lines, and with --json as an
// object per line on standard output.
func (m *importing) copy(ctx context.Context, i *importer.Importer, out io.Writer) error {
	ended := make(chan error, 1)
	go func() { ended <- i.Copy(ctx, m.finish) }()
	terminal := cli.IsTerminal(m.says) && !m.AsJSON
	every := 10 * time.Second
	if terminal {
		every = time.Second
	}
	known, complete := false, false
	for last := time.Now(); ; {
		select {
		case err := <-ended:
			if terminal {
				fmt.Fprintln(m.says)
			}
			if err == nil && ctx.Err() != nil && m.finish { // a script must not go on to move the clients
				return errors.New("interrupted, so the import may not be finished: run the same command again")
			}
			if err == nil && ctx.Err() != nil && !m.AsJSON {
				fmt.Fprintln(m.says, "interrupted; the same command resumes the import")
			}
			return err
		case <-time.After(cli.ProgressEvery):
		}
		s := i.Status()
		now := s.Known && s.Lag == 0 && s.Topics > 0 && len(s.Comparing) == 0 && !s.Stopped
		news := now && !complete
		started := s.Known && s.Topics > 0 && !known // a log shows soon that the import works
		known, complete = known || started, complete || now
		if !news && !started && time.Since(last) < every {
			continue
		}
		last = time.Now()
		if m.AsJSON {
			if err := json.NewEncoder(out).Encode(s); err != nil {
				return err
			}
			continue
		}
		m.show(&s, terminal, news)
	}
}

func (m *importing) show(s *importer.Status, terminal, complete bool) {
	line := cli.Printable(progressOf(s), "")
	if terminal {
		line = "\r\x1b[K" + line
	}
	fmt.Fprint(m.says, line)
	if !terminal || complete {
		fmt.Fprintln(m.says)
	}
	if complete && m.finish {
		fmt.Fprintln(m.says, "everything is copied; waiting until the source gets nothing new")
	} else if complete {
		fmt.Fprintln(m.says, "everything is copied, and what is new follows. To switch, stop the producers, and run this command with "+
			"--finish")
	}
}

// shownLags is how many topics a line of progress names.
const shownLags = 3

// progressOf describes how far an import is.
func progressOf(s *importer.Status) string {
	text := fmt.Sprintf("%s, %s copied, %s/s", wording.Counted(s.Topics, "topic"), cli.Sized(s.Bytes), cli.Sized(s.BytesPerSecond))
	if !s.Known {
		text += ", looking where the partitions end"
	} else if s.Lag > 0 {
		text += fmt.Sprintf(", %s to go", wording.Counted(s.Lag, "record"))
		if s.Seconds >= 0 {
			text += ", about " + (time.Duration(s.Seconds) * time.Second).String()
		}
		var lags []string
		for _, l := range s.Lags[:min(len(s.Lags), shownLags)] {
			lag := fmt.Sprintf("%s %d", l.Topic, l.Lag)
			if l.Open {
				lag += " (open transaction)"
			}
			lags = append(lags, lag)
		}
		if len(s.Lags) > shownLags {
			lags = append(lags, "…")
		}
		text += ": " + strings.Join(lags, ", ")
	} else if !s.Stopped { // what a stopped partition lacks is unknown
		text += ", nothing to go"
	}
	if len(s.Comparing) > 0 {
		text += "; comparing with the source: " + strings.Join(s.Comparing[:min(len(s.Comparing), shownLags)], ", ")
	}
	if s.OffsetsWaitFor != "" {
		text += "; the offsets of groups wait for the records of " + s.OffsetsWaitFor
	}
	for _, p := range s.Problems {
		text += "; " + strings.ReplaceAll(p, "\n", "; ")
	}
	return text
}
