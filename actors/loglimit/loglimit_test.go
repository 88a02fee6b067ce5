package loglimit

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

type logged struct {
	Level, Message, Remote, Reason string
	NotLogged                      int `json:"not_logged"`
}

type recorder struct {
	mu    sync.Mutex
	lines []logged
}

func (r *recorder) Write(text []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, logged{})
	return len(text), json.Unmarshal(text, &r.lines[len(r.lines)-1])
}

// after returns the lines that are new once d has passed.
func (r *recorder) after(d time.Duration) (lines []logged) {
	time.Sleep(d)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	lines, r.lines = r.lines, nil
	return lines
}

func TestRepeatsAreCountedAlsoWhenTheyEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		l := New(zerolog.New(&r), nil)
		for range 2 {
			for port := range 30 {
				l.Warn("rejected", Host(fmt.Sprint("[::1]:", port)), fmt.Sprintf("read [::1]:%d: reset", port)).Send()
				time.Sleep(time.Second)
			}
			want := []logged{{"warn", "rejected", "", "", 0}, {"warn", "rejected", "::1", "read [::1]:0: reset", 29}}
			if got := r.after(Interval / 2); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
		if got := r.after(time.Hour); got != nil {
			t.Errorf("got %v after the end, want nothing", got)
		}
	})
}

func TestEachTextHostAndCauseIsLoggedInEachInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		l := New(zerolog.New(&r), nil)
		for range 2 {
			for _, k := range []key{{"a", "10.0.0.1", "x"}, {"b", "10.0.0.1", "x"}, {"a", "10.0.0.2", "x"}, {"a", "10.0.0.1", "y"}} {
				l.Warn(k.text, k.remote, k.cause).Send()
			}
			if got := r.after(Interval); len(got) != 4 {
				t.Errorf("got %v, want 4 lines", got)
			}
		}
	})
}

func TestVaryingHostsAndCausesTakeBoundedLinesAndMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		l := New(zerolog.New(&r), nil)
		const each = 200
		for n := range each {
			l.Warn("rejected", "noisy", strings.Repeat("x", n)+strings.Repeat("y", 2*maxCauseBytes)).Send()
		}
		if got := len(r.after(0)); got != maxCauses {
			t.Errorf("got %d lines about one host, want %d", got, maxCauses)
		}
		for n := range each {
			l.Warn("rejected", fmt.Sprint("10.0.0.", n), "").Send()
		}
		if got := len(r.after(0)); got != maxLines-maxCauses {
			t.Errorf("got %d lines about other hosts, want %d", got, maxLines-maxCauses)
		}
		if got := len(l.lines); got != maxLines+2 {
			t.Errorf("got %d lines in memory, want %d", got, maxLines+2)
		}
		if !l.Allow(zerolog.WarnLevel, "another text", "noisy", "") {
			t.Error("got another text crowded out, want it logged")
		}
		want := []logged{
			{"warn", "rejected", "noisy", others, each - maxCauses}, {"warn", "rejected", others, others, each - maxLines + maxCauses},
		}
		if got := r.after(Interval); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
