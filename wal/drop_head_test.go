package wal

import (
	"strings"
	"syscall"
	"testing"
)

// The log's last entries are durable only in the commit log, which a start replays though their file is gone.
func TestHeadDroppedWithoutASavedStateSurvivesPowerFailures(t *testing.T) {
	r := startedRig(t, 1<<20, 1)
	l := r.logs[0]
	l.SaveState(l.last(), []byte("old"), nil)
	for range 3 {
		r.write(l, 100)
		r.settle()
	}
	r.fault = func(op string) error {
		if strings.HasPrefix(op, "write") && strings.Contains(op, stateSuffix) {
			return syscall.ENOSPC
		}
		return nil
	}
	r.crashEvery = 1
	r.must(l.Roll())
	result, end := new(errNoResponse), l.NextOffset()
	l.SaveState(l.last(), []byte("new"), func(err error) { *result = err })
	r.wantResult("saving the state", result, syscall.ENOSPC)
	l.drops = l.last() + 1
	first, err := l.DropHead(end)
	r.must(err)
	l.first = first
	r.checkPowerFailures()

	r.crashEvery = 0
	r.cutPower()
	r.start()
	_, state, err := l.LoadState()
	if err != nil || string(state) != "old" || len(l.Damage()) > 0 {
		t.Errorf("got the state %q, error %v and damage %v, want the old state and an intact log", state, err, l.Damage())
	}
	if got := l.Segments(); len(got) != 1 || got[0].BaseOffset != end || got[0].NextOffset != end {
		t.Errorf("got the segments %+v, want an empty one at offset %d", got, end)
	}
}
