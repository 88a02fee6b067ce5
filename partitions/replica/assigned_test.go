package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// No member is added, so only the assignment itself can wake the group.
func TestAssignmentWakesTicklessGroup(t *testing.T) {
	for name, to := range map[string][]int{"a follower goes": {1, 2}, "the leader goes": {2, 3}} {
		t.Run(name, func(t *testing.T) {
			g := newTicklessGroup(t)
			g.assign(to...)
			g.run(20)
			if got := g.membership(2); got != fmt.Sprint(to, " []") {
				t.Fatalf("the group is %s, want %v", got, to)
			}
		})
	}
}

// Of the assigned members, 2 is a voter already and is down; 4 and 5 are new, and are a majority.
func TestLeaderIsRemovedWhileRemainingVoterIsDown(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.join(4, 5)
	g.cut[2] = true
	g.now = g.now.Add(2 * msg.FreshInterval)
	g.assign(2, 4, 5)
	g.run(40)
	leader := g.leader()
	if leader != 4 && leader != 5 || g.membership(leader) != "[2 4 5] []" {
		t.Fatalf("%d leads %s", leader, g.membership(1))
	}
}

// Only the leader of the metadata log is assigned its members. Replica 1 was assigned three members as the leader. Then
// 2 led, and members were added.
func TestMetadataLeaderDropsAssignmentOfEarlierTerm(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	for _, id := range g.voters {
		g.members[id].core.ID = msg.TopicPartition{Topic: msg.MetadataTopicID}
	}
	g.elect(1)
	tell := func(id uint64, ids ...int) {
		g.members[id].core.Assign(&msg.Assign{Members: members(ids...)}, g.now)
		g.drive(id)
		g.run(20)
	}
	tell(1, 1, 2, 3)
	g.elect(2)
	g.join(4, 5)
	tell(2, 1, 2, 3, 4, 5)
	g.elect(1)
	g.run(20)
	if got := g.members[1].core.Members().GetVoters(); !slices.Equal(got, []uint64{1, 2, 3, 4, 5}) {
		t.Fatalf("the voters are %v", got)
	}
}

// An unsafe recovery has banned 2 and 3. The survivor is opened again and assigned the earlier members, before it has
// replayed the entry that bans them.
func TestOldAssignmentDoesNotRestoreBannedMembers(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.isolate(2, 3)
	g.run(3 * electionTicks)
	if err := g.recoverUnsafe(1); err != nil {
		t.Fatal(err)
	}
	g.logs[1].States = nil
	d, err := newDriver(1, g.founders, g.logs[1], g.config, g.now)
	if err != nil {
		t.Fatal(err)
	}
	d.core.Assign(&msg.Assign{Members: members(1, 2, 3)}, g.now)
	g.members[1] = d
	g.drive(1)
	if err := d.core.Campaign(); err != nil {
		t.Fatal(err)
	}
	g.run(5)
	if got := g.membership(1); got != "[1] []" || !d.core.Leads() {
		t.Fatalf("the group is %s", got)
	}
}
