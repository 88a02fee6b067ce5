package serve

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/logqueue"
)

// journalOutput returns what write sends to a pipe, while JOURNAL_STREAM names that pipe with these errors in its device and inode.
func journalOutput(t *testing.T, deviceError, inodeError uint64, write func(*os.File, func(string) (string, bool))) string {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	info, err := w.Stat()
	if err != nil {
		t.Fatal(err)
	}
	stat := info.Sys().(*syscall.Stat_t)
	write(w, func(name string) (string, bool) {
		if name != "JOURNAL_STREAM" {
			return "", false
		}
		return fmt.Sprintf("%d:%d", uint64(stat.Dev)+deviceError, stat.Ino+inodeError), true
	})
	w.WriteString("\x00") // a queue keeps a descriptor of its own, so the pipe does not end
	w.Close()
	var got []byte
	for b := make([]byte, 1); ; got = append(got, b[0]) {
		if _, err := io.ReadFull(r, b); err != nil || b[0] == 0 {
			return string(got)
		}
	}
}

func prioritiesIn(text string) string {
	return strings.Join(regexp.MustCompile(`(?m)^<\d>`).FindAllString(text, -1), "")
}

func TestLogLinesHavePrioritiesOnlyInTheJournal(t *testing.T) {
	for _, c := range []struct {
		format                  string
		deviceError, inodeError uint64
		want                    string
	}{
		{"json", 0, 0, "<4><3><2><6>"}, {"console", 0, 0, "<4><3><3><2><6>"}, {"json", 1, 0, ""}, {"json", 0, 1, ""},
	} {
		got := journalOutput(t, c.deviceError, c.inodeError, func(w *os.File, lookup func(string) (string, bool)) {
			q, s := logqueue.New(w), settings{logLevel: "info", logFormat: c.format, lookup: lookup}
			var copied strings.Builder
			log, err := s.newLog(q, &copied)
			if err != nil {
				t.Fatal(err)
			}
			// These events have no level that the level of the process, which other tests change, could hide.
			log.Log().Stringer("level", zerolog.WarnLevel).Msg("one line")
			log.Log().Stringer("level", zerolog.ErrorLevel).Msg("two\nlines")
			log.WithLevel(zerolog.FatalLevel).Msg("one line")
			log.Log().Int("node", 1).Str("level", "info").Msg(`{"level":"error"}`)
			q.Flush(hangAfter)
			if got := prioritiesIn(copied.String()); got != "" {
				t.Errorf("%+v: got the priorities %s in the copy of the log, want none", c, got)
			}
		})
		if prioritiesIn(got) != c.want || got == "" {
			t.Errorf("%+v: got %q, want the priorities %q", c, got, c.want)
		}
	}
}

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute
