package node

import (
	"errors"
	"testing"

	"github.com/rs/zerolog"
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
