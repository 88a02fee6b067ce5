package node

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/logqueue"
)

// The systemd unit does not restart a node after ExitStorage.
func TestOnlyAFailedSyncExitsAsAStorageFailure(t *testing.T) {
	for want, end := range map[int]func(*Node, error){1: (*Node).endProcess, ExitStorage: (*Node).fatal} {
		got := 0
		n := &Node{log: zerolog.Nop(), o: Options{Fatal: func(err error) { got = exitCode(err) }}}
		if end(n, errors.New("the reason")); got != want {
			t.Errorf("got exit code %d, want %d", got, want)
		}
	}
}

// delayedLog takes some time for each line.
type delayedLog struct{ text strings.Builder }

func (l *delayedLog) Write(line []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return l.text.Write(line)
}

func TestFailedSyncIsLoggedBeforeTheExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, got := &delayedLog{}, ""
		queue := logqueue.New(log)
		n := &Node{log: zerolog.New(queue), o: Options{LogQueue: queue, Fatal: func(error) { got = log.text.String() }}}
		n.fatal(errors.New("the reason"))
		if !strings.Contains(got, "the reason") {
			t.Errorf("the log at the exit: got %q, want the reason", got)
		}
	})
}
