package operate

import (
	"testing"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

func TestEveryVerbHasItsRights(t *testing.T) {
	known := map[string]bool{}
	for _, r := range protocol.Requests() {
		if r.Kind == protocol.AdminRequest {
			known[r.Verb] = true
		}
	}
	for verb := range verbs {
		if !known[verb] {
			t.Errorf("protocol.Requests does not say which rights %s needs", verb)
		}
	}
	if len(known) != len(verbs) {
		t.Errorf("protocol.Requests has %d verbs, want the %d that there are", len(known), len(verbs))
	}
}
