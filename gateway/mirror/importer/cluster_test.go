package importer

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
)

func TestAQuotaIsNamedAndShrinksFetchesWhileItLasts(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1, 0))
	c := &cluster{name: "the source", clock: virtual}
	for range 2 {
		c.noteThrottle(time.Minute)
		c.resize(&kmsg.FetchResponse{ThrottleMillis: 60_000})
		virtual.Advance(time.Minute)
	}
	c.resize(&kmsg.FetchResponse{})
	if got := c.quotaProblem(); !strings.Contains(got, "by 1m0s: raise consumer_byte_rate") || c.shrunk != 2 {
		t.Errorf("got %q and %d halvings, want the quota and 2", got, c.shrunk)
	}
	virtual.Advance(time.Minute)
	c.resize(&kmsg.FetchResponse{})
	if got := c.quotaProblem(); got != "" || c.shrunk != 0 {
		t.Errorf("a minute later: got %q and %d halvings, want none", got, c.shrunk)
	}
}
