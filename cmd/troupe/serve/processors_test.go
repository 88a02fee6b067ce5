package serve

import (
	"runtime"
	"testing"
)

// TestSyncsHaveProcessorsOfTheirOwn, unless the environment says how many there are.
func TestSyncsHaveProcessorsOfTheirOwn(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	defer runtime.GOMAXPROCS(before)
	set := func(string) (string, bool) { return "1", true }
	if makeRoomForSyncs(set); runtime.GOMAXPROCS(0) != before {
		t.Errorf("GOMAXPROCS became %d in spite of the environment", runtime.GOMAXPROCS(0))
	}
	if makeRoomForSyncs(func(string) (string, bool) { return "", false }); runtime.GOMAXPROCS(0) != before+syncing {
		t.Errorf("GOMAXPROCS is %d, and was %d", runtime.GOMAXPROCS(0), before)
	}
}
