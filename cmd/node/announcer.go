package node

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
)

// leadersSubject is the bus subject of leader announcements. A message is the announcing node's id, 4 bytes,
// big-endian, followed by a frame of announcements.
const leadersSubject = "troupe.news.leaders"

const (
	// batchDelay is how long announcements are collected before they are sent. After the loss of a node, many elections
	// follow each other.
	batchDelay = 2 * time.Millisecond
	// resendInterval is the pause before a peer that missed announcements is sent all of them again.
	resendInterval = 250 * time.Millisecond
)

// announcer announces the partitions that this node leads to the other nodes, and receives their announcements. They
// are sent over the links and over the bus, as either may lose some. announcer is safe for concurrent use.
type announcer struct {
	node    msg.NodeID
	table   *leaders.Table
	watch   *leaders.Watch // is notified of everything that may change what this node knows about leaders
	clock   clock.Clock
	log     zerolog.Logger
	send    func(to msg.NodeID, frame []byte) bool
	publish func(subject string, data []byte) error

	mu sync.Mutex
	// pending holds the changes that are not announced yet. connected holds the connected peers, with true for those
	// that have missed an announcement.
	pending   map[msg.TopicPartition]msg.Leadership
	connected map[msg.NodeID]bool
	lost      map[msg.NodeID]time.Time // the peers that were connected and are not, with the time of the loss
	ended     map[msg.NodeID]bool      // the peers in lost whose process is known to have ended
	flushing  bool
	resending bool
}

func newAnnouncer(node msg.NodeID, c clock.Clock, log zerolog.Logger) *announcer {
	return &announcer{
		node: node, table: leaders.NewTable(), watch: leaders.NewWatch(c), clock: c, log: log,
		pending: map[msg.TopicPartition]msg.Leadership{}, connected: map[msg.NodeID]bool{},
		lost: map[msg.NodeID]time.Time{}, ended: map[msg.NodeID]bool{},
		send: func(msg.NodeID, []byte) bool { return false }, publish: func(string, []byte) error { return nil },
	}
}

// leadershipChanged is called for every partition on this node whose leadership has changed, on the partition's step.
func (a *announcer) leadershipChanged(id msg.TopicPartition, s *msg.State) {
	defer a.watch.Changed(id)
	l := msg.Leadership{Leader: s.Leader, Epoch: s.Epoch, InSync: s.InSync}
	if !s.Leads(a.node) {
		known, ok := a.table.Get(id)
		if !ok || known.Leader != a.node || s.LeadershipMoves() {
			return // during a leadership transfer clients should stay with this node
		}
		l = msg.Leadership{Leader: msg.NoNode, Epoch: known.Epoch}
	}
	if known, ok := a.table.Get(id); ok && len(s.Replicas) == 1 && known.Leader == l.Leader && known.Epoch == l.Epoch {
		return // the partition becomes idle, or is used again
	}
	a.table.Record(leaders.Announcement{Partition: id, Leadership: l})
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pending[id] = l
	if !a.flushing {
		a.flushing = true
		a.clock.AfterFunc(batchDelay, a.flush)
	}
}

// setPublish sets the function that publishes on the bus.
func (a *announcer) setPublish(f func(subject string, data []byte) error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.publish = f
}

// flush sends the collected changes to all nodes.
func (a *announcer) flush() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.flushing = false
	var all []leaders.Announcement
	for id, l := range a.pending {
		all = append(all, leaders.Announcement{Partition: id, Leadership: l})
	}
	slices.SortFunc(all, func(a, b leaders.Announcement) int { return a.Partition.Compare(b.Partition) })
	a.pending = map[msg.TopicPartition]msg.Leadership{} // a large map would keep its memory
	peers := slices.Sorted(maps.Keys(a.connected))
	for _, frame := range leaders.Encode(all) {
		for _, peer := range peers {
			if !a.send(peer, frame) {
				a.scheduleResend(peer)
			}
		}
		if err := a.publish(leadersSubject, append(binary.BigEndian.AppendUint32(nil, uint32(a.node)), frame...)); err != nil {
			a.log.Debug().Err(err).Msg("can't announce leaders on the bus")
		}
	}
}

// peerUp sends all partitions led here to a peer that can be reached from now on.
func (a *announcer) peerUp(peer msg.NodeID) {
	defer a.watch.ChangedAll() // the peer may lead some of them
	a.mu.Lock()
	defer a.mu.Unlock()
	a.connected[peer] = false
	delete(a.lost, peer)
	delete(a.ended, peer)
	a.sendAll(peer)
}

// peerDown records that a peer can't be reached any more.
func (a *announcer) peerDown(peer msg.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.connected, peer)
	a.lost[peer] = a.clock.Now()
}

// lostSince returns when the connection to a peer was lost, and whether it is still lost.
func (a *announcer) lostSince(peer msg.NodeID) (since time.Time, lost bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	since, lost = a.lost[peer]
	return since, lost
}

// processEnded records that the process of a disconnected peer has ended. By now there may be a link to its successor.
func (a *announcer) processEnded(peer msg.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, lost := a.lost[peer]; lost {
		a.ended[peer] = true
	}
}

// reaches reports whether a peer can be reached, by a link or through another node.
func (a *announcer) reaches(peer msg.NodeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, up := a.connected[peer]
	return up
}

// silent reports whether the connection to a peer is lost while its process may still run.
func (a *announcer) silent(peer msg.NodeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, lost := a.lost[peer]
	return lost && !a.ended[peer]
}

// sendAll sends all partitions led here to a peer. The caller holds mu.
func (a *announcer) sendAll(peer msg.NodeID) {
	for _, frame := range leaders.Encode(a.table.LedBy(a.node)) {
		if !a.send(peer, frame) {
			a.scheduleResend(peer)
			return
		}
	}
}

// scheduleResend schedules another sendAll for a peer. The caller holds mu.
func (a *announcer) scheduleResend(peer msg.NodeID) {
	a.connected[peer] = true
	if !a.resending {
		a.resending = true
		a.clock.AfterFunc(resendInterval, a.resendMissed)
	}
}

func (a *announcer) resendMissed() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.resending = false
	for _, peer := range slices.Sorted(maps.Keys(a.connected)) {
		if a.connected[peer] {
			a.connected[peer] = false
			a.sendAll(peer)
		}
	}
}

// receive handles a frame of announcements from another node.
func (a *announcer) receive(from msg.NodeID, frame []byte) {
	all, err := leaders.Decode(frame)
	if err != nil {
		a.log.Warn().Err(err).Int32("from", from).Msg("ignoring an invalid announcement of leaders")
		return
	}
	for _, announcement := range all {
		if announcement.Leader == from || announcement.Leader == msg.NoNode {
			a.table.Record(announcement)
			a.watch.Changed(announcement.Partition)
		}
	}
}

// receiveFromBus handles announcements from the bus.
func (a *announcer) receiveFromBus(_ string, data []byte) {
	if len(data) < 4 {
		return
	}
	if from := msg.NodeID(binary.BigEndian.Uint32(data)); from != a.node {
		a.receive(from, data[4:])
	}
}

// sendLeaders returns a function that sends a frame of announcements over the links, or through a third node.
func sendLeaders(l relay.Links) func(msg.NodeID, []byte) bool {
	return func(to msg.NodeID, frame []byte) bool { return l.Send(to, peerlink.Urgent, peerlink.Leaders, frame) }
}
