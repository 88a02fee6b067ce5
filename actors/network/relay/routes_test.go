package relay

import (
	"reflect"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// threeNodes returns the routes of node 1 in a cluster of three linked nodes.
func threeNodes() *routes {
	r := newRoutes(1)
	r.linkUp(2)
	r.linkUp(3)
	r.neighboursOf(2, []msg.NodeID{1, 3})
	r.neighboursOf(3, []msg.NodeID{1, 2})
	r.take()
	return r
}

func TestNoBeatsWhileAllAreLinked(t *testing.T) {
	if r := threeNodes(); r.needsTick() {
		t.Errorf("there is something to do: %+v", r)
	}
}

func TestRouteIsFoundAfterLinkLoss(t *testing.T) {
	r := threeNodes()
	r.linkDown(2)
	if got, want := r.take().beats, []beat{{3, 3}, {2, 3}}; !reflect.DeepEqual(got, want) {
		t.Errorf("after the link broke: beats %v, want %v", got, want)
	}
	if got := r.table(); len(got) != 0 {
		t.Errorf("before the other end was heard there is a route: %v", got)
	}
	r.beatReceived(2, 3, noon)
	if got := r.take(); !reflect.DeepEqual(got.up, []msg.NodeID{2}) || !reflect.DeepEqual(got.beats, []beat{{2, 3}}) {
		t.Errorf("after the first beat: %+v, want node 2 up, and an answer", got)
	}
	if got, want := r.table(), (map[msg.NodeID]msg.NodeID{2: 3}); !reflect.DeepEqual(got, want) {
		t.Errorf("routes %v, want %v", got, want)
	}
}

func TestRouteEnds(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(*routes)
		down []msg.NodeID
	}{
		{"when the link is back, without a report", func(r *routes) { r.linkUp(2) }, nil},
		{"when the third node loses its link to the other end", func(r *routes) { r.neighboursOf(3, []msg.NodeID{1}) }, []msg.NodeID{2}},
		{"when the third node is lost", func(r *routes) { r.linkDown(3) }, []msg.NodeID{2}},
		{"a second after its last beat", func(r *routes) { r.tick(noon.Add(msg.RelayTimeout)) }, []msg.NodeID{2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := threeNodes()
			r.linkDown(2)
			r.beatReceived(2, 3, noon)
			r.tick(noon.Add(msg.RelayTimeout - 1))
			if got := r.take().down; got != nil {
				t.Fatalf("it ended before: %v", got)
			}
			c.end(r)
			if got := r.take().down; !reflect.DeepEqual(got, c.down) {
				t.Errorf("reported as lost: %v, want %v", got, c.down)
			}
			if got := r.table(); len(got) != 0 {
				t.Errorf("there is still a route: %v", got)
			}
		})
	}
}

func TestRouteMovesWhenForwarderIsLost(t *testing.T) {
	r := threeNodes()
	r.linkUp(4)
	r.neighboursOf(4, []msg.NodeID{1, 2, 3})
	r.linkDown(2)
	r.beatReceived(2, 3, noon)
	r.beatReceived(2, 4, noon.Add(time.Millisecond))
	if got := r.table()[2]; got != 3 {
		t.Errorf("a route that works has moved to node %d", got)
	}
	r.linkDown(3)
	if got := r.take(); r.table()[2] != 4 || got.down != nil {
		t.Errorf("after node 3 was lost: routes %v, reported as lost %v; want node 2 over node 4", r.table(), got.down)
	}
}

func TestLinkedNodeHasNoRoute(t *testing.T) {
	r := threeNodes()
	r.beatReceived(2, 3, noon)
	if got := r.table(); len(got) != 0 {
		t.Errorf("routes %v", got)
	}
}

func TestUnsentBeatIsRetried(t *testing.T) {
	r := threeNodes()
	r.beatFailed(3)
	if !r.needsTick() {
		t.Fatal("nothing is left to do")
	}
	r.tick(noon)
	if got, want := r.take().beats, []beat{{3, 3}}; !reflect.DeepEqual(got, want) {
		t.Errorf("beats %v, want %v", got, want)
	}
}
