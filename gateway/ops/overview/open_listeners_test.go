package overview

import (
	"strings"
	"testing"
)

func TestListenersForNodesStayOpenWhenACLsAreEnforced(t *testing.T) {
	const nodes = "peer 10.0.0.1:9093,NATS route 10.0.0.1:6222"
	const all = "NATS 10.0.0.1:4222," + nodes
	for mode, want := range map[string]string{"off": all, "record": all, "on": nodes} {
		if got := strings.Join(openListenersIn(map[string]string{"open.listeners": all, "authorizer.mode": mode}), ","); got != want {
			t.Errorf("in mode %s: got %q, want %q", mode, got, want)
		}
	}
	if got := openListenersIn(nil); got != nil {
		t.Errorf("without the config: got %q, want none", got)
	}
}
