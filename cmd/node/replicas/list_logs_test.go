package replicas

import (
	"errors"
	"testing"
)

// changingLogs lists another log in each call.
type changingLogs struct {
	names []string
}

func (l *changingLogs) Logs() ([]string, error) {
	if len(l.names) == 0 {
		return nil, errors.New("listed too often")
	}
	next := l.names[:1]
	l.names = l.names[1:]
	return next, nil
}

func (*changingLogs) Remove(string) error { return nil }

func TestLogsAreListedAhead(t *testing.T) {
	l := ListLogs(&changingLogs{names: []string{"early", "late"}})
	for _, want := range []string{"early", "late"} {
		if got, err := l.Logs(); err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("listed %v and %v, want %s", got, err, want)
		}
	}
}
