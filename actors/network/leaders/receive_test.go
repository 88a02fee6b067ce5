package leaders

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// linkedPair is node 1, which leads, and node 2, which listens.
type linkedPair struct {
	clock            *clock.Virtual
	sender, receiver *Announcer
	// delay returns how long the next frame takes, or a negative time to lose it.
	delay     func() time.Duration
	sentBytes int
}

func promptly() time.Duration { return time.Millisecond }

func newLinkedPair() *linkedPair {
	p := &linkedPair{clock: clock.NewVirtual(time.Unix(0, 0)), delay: promptly}
	p.receiver = NewAnnouncer(2, p.clock, zerolog.Nop())
	p.receiver.Send = func(_ msg.NodeID, frame []byte) bool { return p.carry(frame, func() { p.sender.Receive(2, frame) }) }
	p.receiver.EnableVersions("receiver")
	p.startSender()
	return p
}

func (p *linkedPair) startSender() {
	p.sender = NewAnnouncer(1, p.clock, zerolog.Nop())
	p.sender.Send = func(_ msg.NodeID, frame []byte) bool { return p.carry(frame, func() { p.receiver.Receive(1, frame) }) }
	p.sender.EnableVersions(fmt.Sprint(p.clock.Now()))
	p.sender.PeerUp(2)
	p.receiver.PeerUp(1)
}

func (p *linkedPair) publish(subject string, data []byte) error {
	p.carry(data, func() { p.receiver.ReceiveFromBus(subject, data) })
	return nil
}

func (p *linkedPair) carry(frame []byte, arrive func()) bool {
	p.sentBytes += len(frame)
	if d := p.delay(); d >= 0 {
		p.clock.AfterFunc(d, arrive)
	}
	return true
}

func TestTablesConvergeAfterLossReorderingAndRestarts(t *testing.T) {
	for seed := range uint64(300) {
		r, p := rand.New(rand.NewPCG(seed, 0)), newLinkedPair()
		p.delay = func() time.Duration { return time.Duration(r.IntN(8000)-2000) * time.Millisecond }
		var epochs [4]int32
		for range 20 {
			p.clock.Advance(time.Duration(1+r.IntN(500)) * time.Millisecond)
			if seed%2 == 0 { // the others have no bus
				p.sender.SetPublish(p.publish)
			}
			id := msg.TopicPartition{Partition: r.Int32N(int32(len(epochs)))}
			switch r.IntN(8) {
			case 0:
				p.sender.Close()
				p.sender.PeerDown(2)
				p.startSender()
			case 1, 2:
				epochs[id.Partition]++
				p.sender.LeadershipChanged(id, &msg.State{Role: msg.Follower, Leader: msg.NoNode})
			default:
				p.sender.LeadershipChanged(id, leaderState(epochs[id.Partition], 1, 2+r.Int32N(5)))
			}
		}
		p.delay = promptly
		p.clock.Advance(6*time.Second + 3*heartbeatInterval)
		if got, want := p.receiver.Table.LedBy(1), p.sender.Table.LedBy(1); !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}

func TestOvertakenAnnouncementIsNeverApplied(t *testing.T) {
	p := newLinkedPair()
	p.sender.SetPublish(p.publish)
	p.delay = func() time.Duration { return 100 * time.Millisecond }
	p.sender.LeadershipChanged(first, leaderState(3, 1, 2))
	p.clock.Advance(batchDelay)
	p.delay = promptly
	p.sender.LeadershipChanged(first, leaderState(3, 1, 2, 3))
	p.clock.Advance(100 * time.Millisecond)
	if got, _ := p.receiver.Table.Get(first); len(got.InSync) != 3 {
		t.Errorf("got the ISR %v, want the later one of three nodes", got.InSync)
	}
}

func TestIdleCostDoesNotGrowWithPartitions(t *testing.T) {
	const partitions = 10_000 // a snapshot has two frames
	p := newLinkedPair()
	p.clock.Advance(time.Second)
	p.delay = func() time.Duration { return -1 }
	for n := range int32(partitions) {
		p.sender.LeadershipChanged(msg.TopicPartition{Partition: n}, leaderState(1, 1))
	}
	p.clock.Advance(time.Second)
	p.delay = promptly
	p.clock.Advance(3 * heartbeatInterval)
	if got := len(p.receiver.Table.LedBy(1)); got != partitions {
		t.Errorf("got %d leaders after all announcements were lost, want %d", got, partitions)
	}
	p.sentBytes = 0
	p.clock.Advance(10 * heartbeatInterval)
	if want := 2 * 10 * (headerSize + 1); p.sentBytes != want {
		t.Errorf("got %d bytes between idle nodes, want the %d of their heartbeats", p.sentBytes, want)
	}
}

func TestMoveToOneReplicaAnnouncesItsISR(t *testing.T) {
	p, alone := newLinkedPair(), leaderState(3, 1)
	alone.Replicas = []msg.NodeID{1}
	p.sender.LeadershipChanged(first, leaderState(3, 1, 2))
	p.sender.LeadershipChanged(first, alone)
	p.clock.Advance(time.Second)
	if got, _ := p.receiver.Table.Get(first); len(got.InSync) != 1 {
		t.Errorf("got the ISR %v, want only the leader", got.InSync)
	}
}
