package health

import (
	"io"
	"testing"
)

func TestStartReportsNoPartitionThatOnlyChangesItsLeader(t *testing.T) {
	for _, c := range []struct {
		Summary
		timedOut, want bool
	}{
		{Summary{Leaderless: 1}, false, false},
		{Summary{Leaderless: 1}, true, true},
		{Summary{Failed: 1, failure: io.ErrUnexpectedEOF}, false, true},
	} {
		if got := c.StartError(c.timedOut); (got != nil) != c.want {
			t.Errorf("%+v: got %v, want an error: %v", c, got, c.want)
		}
	}
}
