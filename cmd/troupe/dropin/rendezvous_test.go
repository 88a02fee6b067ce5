package dropin

import (
	"strings"
	"testing"
	"time"
)

func TestControllerNeverLetsBrokersFormASecondCluster(t *testing.T) {
	var c *Controller
	start := func(dir string) {
		c = &Controller{dir: dir}
		if err := c.load(); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(at time.Duration, a announcement, want string) {
		t.Helper()
		seeds, err := c.introduce(a, time.Unix(0, 0).Add(at))
		if got := strings.Join(seeds, ","); got != want || err != nil {
			t.Errorf("%v at %v: got seeds %q and %v, want %q", a, at, got, err, want)
		}
	}
	start(t.TempDir())
	expect(0, announcement{1, "a", false}, "")
	expect(gatherTime-1, announcement{2, "b", false}, "")
	expect(gatherTime, announcement{3, "c", false}, "a,b")
	expect(gatherTime, announcement{1, "a", false}, "a,b")
	expect(gatherTime, announcement{1, "a", true}, "a")
	expect(gatherTime, announcement{3, "c", true}, "a,c")

	start(c.dir) // broker 1 is wiped and has a new address, and broker 3 is down
	expect(0, announcement{1, "d", false}, "c,d")

	start(t.TempDir()) // the controller is wiped, too, and broker 3 runs
	expect(0, announcement{1, "a", false}, "")
	expect(announceInterval, announcement{3, "c", true}, "c")
	expect(gatherTime, announcement{1, "a", false}, "c")
}
