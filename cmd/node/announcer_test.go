package node

import (
	"reflect"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
)

// advertised is what an announcer sent to a peer, decoded.
type sentAnnouncements map[msg.NodeID][]leaders.Announcement

// newTestAnnouncer returns the announcer of node 1, and the announcements that it sends while room returns true.
func newTestAnnouncer(t *testing.T, room func(msg.NodeID) bool) (*announcer, *clock.Virtual, sentAnnouncements) {
	t.Helper()
	c := clock.NewVirtual(time.Unix(0, 0))
	a, to := newAnnouncer(1, c, zerolog.Nop()), sentAnnouncements{}
	a.send = func(peer msg.NodeID, frame []byte) bool {
		if !room(peer) {
			return false
		}
		all, err := leaders.Decode(frame)
		if err != nil {
			t.Fatal(err)
		}
		to[peer] = append(to[peer], all...)
		return true
	}
	return a, c, to
}

func leaderState(epoch int32, inSync ...msg.NodeID) *msg.State {
	return &msg.State{Role: msg.Leader, Leader: 1, Epoch: epoch, InSync: inSync}
}

var (
	first  = msg.TopicPartition{Topic: ordersID}
	second = msg.TopicPartition{Topic: ordersID, Partition: 1}
)

func announcement(id msg.TopicPartition, leader msg.NodeID, epoch int32, inSync ...msg.NodeID) leaders.Announcement {
	return leaders.Announcement{Partition: id, Leadership: msg.Leadership{Leader: leader, Epoch: epoch, InSync: inSync}}
}

// transferringLease is the lease of a leader that transfers its leadership.
type transferringLease struct{}

func (transferringLease) Until() time.Time { return time.Time{} }
func (transferringLease) Moves() bool      { return true }

func TestLeadersAreAnnouncedToPeers(t *testing.T) {
	a, c, to := newTestAnnouncer(t, func(msg.NodeID) bool { return true })
	a.leadershipChanged(first, leaderState(3, 1, 2))
	a.peerUp(2)
	if want := []leaders.Announcement{announcement(first, 1, 3, 1, 2)}; !reflect.DeepEqual(to[2], want) {
		t.Fatalf("after linking, a peer received %v, want %v", to[2], want)
	}
	clear(to)
	c.Advance(time.Second)
	clear(to)
	a.leadershipChanged(first, &msg.State{Role: msg.Follower, Leader: msg.NoNode, Epoch: 4, Lease: transferringLease{}})
	if c.Advance(time.Second); len(to) != 0 {
		t.Errorf("during an election, a peer received %v, want nothing", to)
	}
	a.leadershipChanged(second, &msg.State{Role: msg.Follower, Leader: 2, Epoch: 4})
	a.leadershipChanged(first, &msg.State{Role: msg.Follower, Leader: msg.NoNode, Epoch: 5})
	c.Advance(time.Second)
	if want := []leaders.Announcement{announcement(first, msg.NoNode, 3)}; !reflect.DeepEqual(to[2], want) {
		t.Errorf("after a leader stepped down and another node's partition changed, a peer received %v, want %v", to[2], want)
	}
}

func TestMissedAnnouncementsAreSentAgain(t *testing.T) {
	room := false
	a, c, to := newTestAnnouncer(t, func(msg.NodeID) bool { return room })
	a.peerUp(2)
	a.leadershipChanged(first, leaderState(3, 1))
	a.leadershipChanged(second, leaderState(7, 1))
	c.Advance(10 * batchDelay)
	room = true
	c.Advance(2 * resendInterval)
	if want := []leaders.Announcement{announcement(first, 1, 3, 1), announcement(second, 1, 7, 1)}; !reflect.DeepEqual(to[2], want) {
		t.Errorf("the peer received %v, want %v", to[2], want)
	}
	a.peerDown(2)
	clear(to)
	a.leadershipChanged(first, leaderState(9, 1))
	c.Advance(time.Minute)
	if len(to) > 0 {
		t.Errorf("a peer whose link is gone received %v, want nothing", to)
	}
}

func TestAnnouncementsAboutOtherNodesAreIgnored(t *testing.T) {
	a, _, _ := newTestAnnouncer(t, func(msg.NodeID) bool { return true })
	frames := leaders.Encode([]leaders.Announcement{announcement(first, 2, 5, 2), announcement(second, 3, 5, 3)})
	a.receive(2, frames[0])
	a.receive(2, []byte("noise"))
	a.receiveFromBus(leadersSubject, append([]byte{0, 0, 0, 1}, leaders.Encode([]leaders.Announcement{announcement(first, 1, 9)})[0]...))
	if l, _ := a.table.Get(first); l.Leader != 2 || l.Epoch != 5 {
		t.Errorf("of the partition that node 2 leads is known %+v", l)
	}
	if l, known := a.table.Get(second); known {
		t.Errorf("node 2 said that node 3 leads, and it is believed: %+v", l)
	}
	a.receiveFromBus(leadersSubject, append([]byte{0, 0, 0, 3},
		leaders.Encode([]leaders.Announcement{announcement(second, 3, 5, 3)})[0]...))
	if l, _ := a.table.Get(second); l.Leader != 3 {
		t.Errorf("node 3 said on the bus that it leads, and what is known is %+v", l)
	}
}

func TestLostPeerIsSilentUntilItsProcessHasEnded(t *testing.T) {
	a, _, _ := newTestAnnouncer(t, func(msg.NodeID) bool { return true })
	check := func(when string, reaches, silent bool) {
		t.Helper()
		if a.reaches(2) != reaches || a.silent(2) != silent {
			t.Errorf("%s: reached is %v, silent is %v, want %v, %v", when, a.reaches(2), a.silent(2), reaches, silent)
		}
	}
	check("before there was a link", false, false)
	a.peerUp(2)
	check("linked", true, false)
	a.processEnded(2) // the one before: the news is late
	a.peerDown(2)
	check("unlinked", false, true)
	a.processEnded(2)
	check("ended", false, false)
	a.peerUp(2)
	a.peerDown(2)
	check("started again, and unlinked", false, true)
}
