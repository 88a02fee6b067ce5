package serve

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/troupe/troupe/actors/logqueue"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

// These prefixes give a line its priority in systemd's journal, which removes them.
const (
	priorityCritical = "<2>"
	priorityError    = "<3>"
	priorityWarning  = "<4>"
	priorityInfo     = "<6>"
	priorityDebug    = "<7>"
)

var priorities = map[string]string{
	"panic": priorityCritical, "fatal": priorityCritical, "error": priorityError, "warn": priorityWarning,
	"debug": priorityDebug, "trace": priorityDebug,
}

// isJournal reports whether w leads to systemd's journal. The variable alone does not show that: a process inherits it also if its output
// is redirected.
func isJournal(w io.Writer, lookup func(string) (string, bool)) bool {
	if q, is := w.(*logqueue.Queue); is {
		w = q.Unwrap()
	}
	f, isFile := w.(*os.File)
	if !isFile {
		return false
	}
	info, err := f.Stat()
	if err != nil {
		return false
	}
	stream, _ := lookup("JOURNAL_STREAM")
	stat := info.Sys().(*syscall.Stat_t)
	return stream == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

// ErrorOutput returns the writer for the error with which the process exits.
func ErrorOutput(s cli.Shell) io.Writer {
	if isJournal(s.Err, s.Lookup) {
		return prefixedLines{s.Err, priorityError}
	}
	return s.Err
}

// prefixedLines puts a prefix before each line. Each write must begin a line, and stays one write.
type prefixedLines struct {
	out    io.Writer
	prefix string
}

func (p prefixedLines) Write(text []byte) (int, error) {
	var all []byte
	for line := range bytes.Lines(text) {
		all = append(append(all, p.prefix...), line...)
	}
	_, err := p.out.Write(all)
	return len(text), err
}

// journalLog takes lines of JSON, and passes them to out in a format, with the priorities of their levels.
type journalLog struct {
	out    io.Writer
	format func(io.Writer) io.Writer
}

func (j journalLog) Write(line []byte) (int, error) {
	return j.format(prefixedLines{j.out, priorityOf(line)}).Write(line)
}

// priorityOf goes by the first field, where zerolog puts the level. Audit lines have theirs later, and it is always info.
func priorityOf(line []byte) string {
	level, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"level":"`)), []byte(`"`))
	if priority, known := priorities[string(level)]; known {
		return priority
	}
	return priorityInfo
}
