package member

import (
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
)

// The coordinator reads a heartbeat on another goroutine, and may keep its pattern.
func TestLaterRequestDoesNotChangeAHeartbeatThatWasSent(t *testing.T) {
	m := New(time.UnixMilli(0), "g", "m", "/10.0.0.1")
	pull := func(pattern string) {
		q := &model.PullRequest{}
		q.Member, q.Pattern = "m", pattern
		m.Pull(time.UnixMilli(0), q, "reply")
	}
	pull("orders.*")
	for _, e := range m.Effects() {
		if h, ok := e.(Heartbeat); ok {
			sent := h.Request.Regex
			pull("invoices.*")
			if *sent != "orders.*" {
				t.Errorf("got the pattern %q in the first heartbeat, want %q", *sent, "orders.*")
			}
			return
		}
	}
	t.Fatal("got no heartbeat after the first pull, want one")
}

// To the coordinator, a heartbeat without a pattern means that the member keeps its previous one, also from a session on another node.
func TestSubscriptionToTopicsClearsThePattern(t *testing.T) {
	m := New(time.UnixMilli(0), "g", "m", "/10.0.0.1")
	m.Pull(time.UnixMilli(0), &model.PullRequest{Membership: model.Membership{Member: "m", Topics: []string{"t"}}}, "reply")
	if got := m.Effects()[0].(Heartbeat).Request.Regex; got == nil || *got != "" {
		t.Errorf("got the pattern %v, want an empty one", got)
	}
}
