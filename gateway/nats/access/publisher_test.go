package access

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

func TestPauseLastsUntilEveryNodeHasResumedOrIsSilent(t *testing.T) {
	var all pauses
	c := clock.NewVirtual(time.Now())
	all.begin("1", c)
	all.begin("2", c)
	resumed := all.resumed()
	c.Advance(protocol.PauseLease - 1)
	all.begin("2", c)
	all.end("1", nil)
	c.Advance(protocol.PauseLease - 1)
	if all.resumed() != resumed {
		t.Fatal("got the end of the pause, want it to last as node 2 has repeated it")
	}
	c.Advance(1)
	select {
	case <-resumed:
	default:
		t.Error("got a pause after its lease, want none")
	}
}
