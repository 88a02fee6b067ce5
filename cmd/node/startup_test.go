package node

import (
	"io"
	"testing"
)

func TestStartReportsNoPartitionThatOnlyChangesItsLeader(t *testing.T) {
	for _, c := range []struct {
		health
		timedOut, want bool
	}{
		{health{leaderless: 1}, false, false},
		{health{leaderless: 1}, true, true},
		{health{failed: 1, failure: io.ErrUnexpectedEOF}, false, true},
	} {
		if got := c.startError(c.timedOut); (got != nil) != c.want {
			t.Errorf("%+v: got %v, want an error: %v", c, got, c.want)
		}
	}
}
