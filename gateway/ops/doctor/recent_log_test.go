package doctor

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit"
)

func TestLogLosesWhatClientsCouldHaveSent(t *testing.T) {
	for _, c := range [][2]string{
		{`{"error":"field card: got 4111 (INVALID_RECORD)","topic":"t"}`, `{"error":"[redacted] (INVALID_RECORD)","topic":"t"}`},
		{`{"error":"key \"a\": no space left","log":"t-0"}`, `{"error":"key [redacted]: no space left","log":"t-0"}`},
		{`{"new":["a"],"offset":9007199254740993,"subject":"a"}`, `{"new":"[redacted]","offset":9007199254740993,"subject":"[redacted]"}`},
		{`{"message":"nats: parser error, proto='CONNECT a'"}`, `{"message":"nats: [redacted]"}`},
		{`no JSON`, ``},
	} {
		var l RecentLog
		fmt.Fprintln(&l, c[0])
		if got := strings.TrimSpace(l.Redacted()); got != c[1] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}

func TestCountOfRepeatedLinesLosesWhatClientsCouldHaveSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l RecentLog
		limited := loglimit.New(zerolog.New(&l), nil)
		for range 2 {
			limited.Warn("rejected", "10.0.0.1", "CONNECT secret").Send()
		}
		time.Sleep(2 * loglimit.Interval)
		if got := l.Redacted(); !strings.Contains(got, `"not_logged":1`) || strings.Contains(got, "secret") {
			t.Errorf("got %s, want the count without its cause", got)
		}
	})
}

func TestLogKeepsItsLastLines(t *testing.T) {
	var l RecentLog
	for i := range 1000 {
		fmt.Fprintf(&l, `{"message":"%1000d"}`+"\n", i)
	}
	if got := l.Redacted(); len(got) > maxLogBytes || len(got) < maxLogBytes/2 || !strings.Contains(got, ` 999"`) {
		t.Errorf("got %d bytes, want nearly %d, with the last line", len(got), maxLogBytes)
	}
}
