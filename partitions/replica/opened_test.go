package replica

import (
	"testing"
	"time"

	"github.com/troupe/troupe/partitions/leadership"
)

func TestOpenedReplicasCampaignInOrder(t *testing.T) {
	three := initialMembership([]Voter{{1, 11}, {2, 12}, {3, 13}})
	self := func(id uint64) Config { return Config{Spec: Spec{Self: id}} }
	cases := []struct {
		name string
		core Core
		want time.Duration
	}{
		{"the first founder", Core{Config: self(11), members: three}, firstCampaignDelay},
		{"the third founder", Core{Config: self(13), members: three}, firstCampaignDelay + 2*nextFounderDelay},
		{"one that joins", Core{Config: self(14), members: three}, 0},
		{"the only voter campaigns by itself", Core{Config: self(11), members: three, onlyMember: true}, 0},
		{"a member with a past", Core{Config: self(12), members: three, progress: progress{last: 9}, termState: termState{term: 2}},
			RetryCampaignDelay + nextCampaignDelay},
		{"a member that has voted", Core{Config: self(11), members: three, termState: termState{term: 2}}, RetryCampaignDelay},
	}
	for _, c := range cases {
		c.core.leadership.Promises = &leadership.Promises{}
		if got := c.core.Opened(); got != c.want {
			t.Errorf("%s campaigns after %s, want %s", c.name, got, c.want)
		}
	}
}

// The replica failed, and its node did not. So no broken link tells the leader.
func TestReopenedReplicaWakesItsLeader(t *testing.T) {
	g := newTicklessGroup(t)
	config := g.members[3].core.Config
	config.Reopened = true
	core, err := New(config, g.now)
	if err != nil {
		t.Fatal(err)
	}
	g.members[3].core, g.members[3].synced = core, 0
	g.drive(3)
	g.deliverAll()
	if !g.members[1].core.Ticking() {
		t.Fatal("got a tickless leader, want heartbeats")
	}
	g.run(1)
	if s := core.State(g.now); s.Leader != 1 {
		t.Errorf("it follows %d, want 1", s.Leader)
	}
}
