package serve

import (
	"bytes"
	"fmt"
	"io"
	stdlog "log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/logqueue"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

// flushWithin is how long an output that is slow, but does not hang, may delay the exit.
const flushWithin = 5 * time.Second

// QueueOutput keeps a command that serves clients from waiting for its output, and from dying of a closed pipe. The caller flushes before
// it exits.
func QueueOutput(s *cli.Shell) (flush func()) {
	if s.Err == os.Stderr {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // children would inherit signal.Ignore
		stderr := logqueue.Stderr()
		stdlog.SetOutput(stderr)
		zerolog.ErrorHandler = func(err error) { fmt.Fprintln(stderr, "zerolog: could not write event:", err) }
		s.Err = stderr
	}
	out, logs := queueOf(s.Out), queueOf(s.Err)
	s.Out, s.Err = out, logs
	return func() {
		out.Flush(flushWithin)
		logs.Flush(flushWithin)
	}
}

// queueOf returns w if it is a queue, and otherwise a new one for it.
func queueOf(w io.Writer) *logqueue.Queue {
	if q, is := w.(*logqueue.Queue); is {
		return q
	}
	return logqueue.New(w)
}

// printReady prints a ready line after the log's lines so far, which a script may then look for.
func printReady(out io.Writer, line string, logs io.Writer, log zerolog.Logger) {
	queueOf(logs).Flush(logqueue.Patience)
	q := queueOf(out)
	fmt.Fprintln(q, line)
	q.Flush(flushWithin)
	if err := q.Err(); err != nil {
		log.Warn().Err(err).Msg("can't write the ready line to standard output")
	}
}

// newLog creates the node's logger. The copies get JSON in every format.
func (s *settings) newLog(q *logqueue.Queue, copies ...io.Writer) (zerolog.Logger, error) {
	level, err := cli.ParseLogLevel(s.logLevel)
	if err != nil {
		return zerolog.Nop(), err
	}
	if s.logFormat != "console" && s.logFormat != "json" && s.logFormat != "auto" {
		return zerolog.Nop(), fmt.Errorf("log-format %s: want console, json or auto", s.logFormat)
	}
	log := zerolog.New(io.MultiWriter(append(copies, s.formatLog(q, q))...)).Level(level).With().Timestamp().Logger()
	q.SetNotice(func(lost logqueue.Lost, cause error) []byte {
		var line bytes.Buffer
		notice := log.Output(s.formatLog(q, &line))
		notice.Log().Stringer(zerolog.LevelFieldName, zerolog.ErrorLevel).Int32("node", s.nodeID).Err(cause).
			Uint64("audit_lines", lost.Audit).Uint64("other_lines", lost.Other).Msg("log lines were lost")
		return line.Bytes()
	})
	return log, nil
}

// formatLog returns a writer that passes lines of JSON to w, in the format for the output of q.
func (s *settings) formatLog(q *logqueue.Queue, w io.Writer) io.Writer {
	f, isFile := q.Unwrap().(*os.File)
	terminal := isFile && isatty.IsTerminal(f.Fd())
	format := func(w io.Writer) io.Writer {
		if s.logFormat == "console" || s.logFormat == "auto" && terminal {
			return zerolog.ConsoleWriter{Out: w, NoColor: !terminal, TimeFormat: "15:04:05.000Z07:00"}
		}
		return w
	}
	if isJournal(q, s.lookup) {
		return journalLog{w, format}
	}
	return format(w)
}

func lostLineCounters(q *logqueue.Queue) []prometheus.Collector {
	counter := func(kind string, value func() float64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{
			Namespace: "troupe", Subsystem: "node", Name: "lost_log_lines_total", ConstLabels: prometheus.Labels{"kind": kind},
			Help: "Lines that the node could not write to standard error. The kind is audit or other.",
		}, value)
	}
	return []prometheus.Collector{
		counter("audit", func() float64 { return float64(q.Lost().Audit) }),
		counter("other", func() float64 { return float64(q.Lost().Other) }),
	}
}
