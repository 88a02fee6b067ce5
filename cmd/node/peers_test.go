package node

import (
	"testing"

	"github.com/troupe/troupe/partitions"
)

// Links deliver messages on their own goroutines, also while the node still builds its actors.
func TestLinksSeeNoHostBeforeTheActorsAreStarted(t *testing.T) {
	n := unstarted(t)
	n.actors.host = new(partitions.Host)
	if n.startedHost() != nil {
		t.Error("got a host while the actors are being started, want none")
	}
	n.startup.reachedStage.Store(int32(actorsStarted))
	if n.startedHost() != n.actors.host {
		t.Error("got no host after the actors were started")
	}
}
