package leaders

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
)

// Subject is the bus subject of leader announcements. A message is the announcing node's id, 4 bytes,
// big-endian, followed by a frame of announcements.
const Subject = "troupe.news.leaders"

const (
	// batchDelay is how long announcements are collected before they are sent. After the loss of a node, many elections
	// follow each other.
	batchDelay = 2 * time.Millisecond
	// resendInterval is the pause before a peer that missed announcements is sent all of them again.
	resendInterval = 250 * time.Millisecond
	// resendPerPartition is the least pause after a snapshot, for each partition in it. A peer whose link lags behind the bus keeps asking
	// for snapshots, and large ones would keep the link lagging.
	resendPerPartition = 500 * time.Microsecond
	// heartbeatInterval is the interval at which peers compare versions.
	heartbeatInterval = time.Second
)

// Announcer announces the partitions that this node leads to the other nodes, and receives their announcements. They
// are sent over the links and over the bus, as either may lose some. It is safe for concurrent use.
type Announcer struct {
	// Table has the leaders as they were announced. Watch is notified of everything that may change what this node knows about them.
	Table *Table
	Watch *Watch
	// Send sends a frame to a peer, and reports whether it could. Set it before the first peer is up.
	Send func(to msg.NodeID, frame []byte) bool

	node    msg.NodeID
	clock   clock.Clock
	log     zerolog.Logger
	limited *loglimit.Limiter
	publish func(subject string, data []byte) error

	// process is part of each version, and 0 until EnableVersions.
	process atomic.Uint64
	closed  atomic.Bool

	// sending keeps announcements in order. It is taken before mu, which is never held for long, since partitions and clients need it.
	sending   sync.Mutex
	sequences map[msg.NodeID]uint64 // of the last frame to each peer

	// receiving is taken after sending, and before mu.
	receiving sync.Mutex
	streams   map[msg.NodeID]*stream

	mu sync.Mutex
	// pending holds the changes that are not announced yet. connected holds the connected peers, with true for those
	// that have missed an announcement.
	pending   map[msg.TopicPartition]msg.Leadership
	connected map[msg.NodeID]bool
	lost      map[msg.NodeID]time.Time // the peers that were connected and are not, with the time of the loss
	ended     map[msg.NodeID]bool      // the peers in lost whose process is known to have ended
	flushing  bool
	resending bool
	// resendFrom is the end of the pause after the last snapshot.
	resendFrom time.Time
}

// NewAnnouncer returns the announcer of a node, which knows no leaders yet.
func NewAnnouncer(node msg.NodeID, c clock.Clock, log zerolog.Logger) *Announcer {
	return &Announcer{
		node: node, Table: NewTable(), Watch: NewWatch(c), clock: c, log: log, limited: loglimit.New(log, c),
		pending: map[msg.TopicPartition]msg.Leadership{}, connected: map[msg.NodeID]bool{},
		sequences: map[msg.NodeID]uint64{}, streams: map[msg.NodeID]*stream{},
		lost: map[msg.NodeID]time.Time{}, ended: map[msg.NodeID]bool{},
		Send: func(msg.NodeID, []byte) bool { return false }, publish: func(string, []byte) error { return nil },
	}
}

// LeadershipChanged is called for every partition on this node whose leadership has changed, on the partition's step.
func (a *Announcer) LeadershipChanged(id msg.TopicPartition, s *msg.State) {
	defer a.Watch.Changed(id)
	l := msg.Leadership{Leader: s.Leader, Epoch: s.Epoch, InSync: s.InSync}
	if !s.Leads(a.node) {
		known, ok := a.Table.Get(id)
		if !ok || known.Leader != a.node || s.LeadershipMoves() {
			return // during a leadership transfer clients should stay with this node
		}
		l = msg.Leadership{Leader: msg.NoNode, Epoch: known.Epoch}
	}
	known, ok := a.Table.Get(id)
	if ok && len(s.Replicas) == 1 && known.Leader == l.Leader && known.Epoch == l.Epoch && slices.Equal(known.InSync, l.InSync) {
		return // the partition becomes idle, or is used again
	}
	a.Table.Record(Announcement{Partition: id, Leadership: l})
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pending[id] = l
	if !a.flushing {
		a.flushing = true
		a.clock.AfterFunc(batchDelay, a.flush)
	}
}

// SetPublish sets the function that publishes on the bus.
func (a *Announcer) SetPublish(f func(subject string, data []byte) error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.publish = f
}

// flush sends the collected changes to all nodes.
func (a *Announcer) flush() {
	a.sending.Lock()
	defer a.sending.Unlock()
	a.mu.Lock()
	pending, peers, publish := a.pending, slices.Sorted(maps.Keys(a.connected)), a.publish
	a.pending, a.flushing = map[msg.TopicPartition]msg.Leadership{}, false // a large map would keep its memory
	a.mu.Unlock()
	var all []Announcement
	for id, l := range pending {
		all = append(all, Announcement{Partition: id, Leadership: l})
	}
	slices.SortFunc(all, func(a, b Announcement) int { return a.Partition.Compare(b.Partition) })
	for _, frame := range Encode(all) {
		for _, peer := range peers {
			if !a.sendFrame(peer, 0, frame) {
				a.scheduleResend(peer)
			}
		}
		if err := publish(Subject, append(binary.BigEndian.AppendUint32(nil, uint32(a.node)), frame...)); err != nil {
			a.log.Debug().Err(err).Msg("can't announce leaders on the bus")
		}
	}
}

// PeerUp sends all partitions led here to a peer that can be reached from now on.
func (a *Announcer) PeerUp(peer msg.NodeID) {
	a.mu.Lock()
	a.connected[peer] = false
	delete(a.lost, peer)
	delete(a.ended, peer)
	a.mu.Unlock()
	a.sendAll(peer)
	a.Watch.ChangedAll() // the peer may lead some of them
}

// PeerDown records that a peer can't be reached any more.
func (a *Announcer) PeerDown(peer msg.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.connected, peer)
	a.lost[peer] = a.clock.Now()
}

// LostSince returns when the connection to a peer was lost, and whether it is still lost.
func (a *Announcer) LostSince(peer msg.NodeID) (since time.Time, lost bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	since, lost = a.lost[peer]
	return since, lost
}

// ProcessEnded records that the process of a disconnected peer has ended. By now there may be a link to its successor.
func (a *Announcer) ProcessEnded(peer msg.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, lost := a.lost[peer]; lost {
		a.ended[peer] = true
	}
}

// Reaches reports whether a peer can be reached, by a link or through another node.
func (a *Announcer) Reaches(peer msg.NodeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, up := a.connected[peer]
	return up
}

// Silent reports whether the connection to a peer is lost while its process may still run.
func (a *Announcer) Silent(peer msg.NodeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, lost := a.lost[peer]
	return lost && !a.ended[peer]
}

// sendAll sends all partitions led here to a peer.
func (a *Announcer) sendAll(peer msg.NodeID) {
	a.sending.Lock()
	defer a.sending.Unlock()
	led := a.Table.LedBy(a.node)
	a.mu.Lock()
	a.resendFrom = a.clock.Now().Add(time.Duration(len(led)) * resendPerPartition)
	a.mu.Unlock()
	frames := Encode(led)
	if len(frames) == 0 && a.process.Load() != 0 {
		frames = [][]byte{{formatVersion}} // the peer may believe that this node still leads something
	}
	for i, frame := range frames {
		var flags byte
		if i == 0 {
			flags |= beginsSnapshot
		}
		if i == len(frames)-1 {
			flags |= endsSnapshot
		}
		if !a.sendFrame(peer, flags, frame) {
			a.scheduleResend(peer)
			return
		}
	}
}

// sendFrame sends a frame to a peer, with the next version if versions are enabled. The caller holds sending.
func (a *Announcer) sendFrame(peer msg.NodeID, flags byte, frame []byte) bool {
	process := a.process.Load()
	if process == 0 {
		return a.Send(peer, frame)
	}
	sent := a.Send(peer, header{version{process, a.sequences[peer] + 1}, flags}.prepend(frame))
	if sent {
		a.sequences[peer]++
	}
	return sent
}

// EnableVersions gives all further frames a version, and starts the heartbeats. Call it when all nodes can read them. incarnation
// identifies this start of the node. Further calls have no effect.
func (a *Announcer) EnableVersions(incarnation string) {
	hash := fnv.New64a()
	hash.Write([]byte(incarnation))
	first := a.process.CompareAndSwap(0, max(1, hash.Sum64()))
	if first {
		a.clock.AfterFunc(heartbeatInterval, a.sendHeartbeats)
	}
}

// Close ends the heartbeats.
func (a *Announcer) Close() { a.closed.Store(true) }

// sendHeartbeats sends each peer an empty frame, whose version reveals whether earlier frames were lost.
func (a *Announcer) sendHeartbeats() {
	if a.closed.Load() {
		return
	}
	a.sending.Lock()
	defer a.sending.Unlock()
	a.mu.Lock()
	peers := slices.Sorted(maps.Keys(a.connected))
	a.mu.Unlock()
	for _, peer := range peers {
		var flags byte
		if a.needsSnapshot(peer) {
			flags = wantsSnapshot
		}
		a.sendFrame(peer, flags, []byte{formatVersion})
	}
	a.clock.AfterFunc(clock.Period(a.clock, heartbeatInterval), a.sendHeartbeats)
}

// scheduleResend schedules another sendAll for a peer, if that is still connected.
func (a *Announcer) scheduleResend(peer msg.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, up := a.connected[peer]; !up {
		return
	}
	a.connected[peer] = true
	if !a.resending {
		a.resending = true
		a.clock.AfterFunc(max(resendInterval, a.resendFrom.Sub(a.clock.Now())), a.resendMissed)
	}
}

func (a *Announcer) resendMissed() {
	a.mu.Lock()
	a.resending = false
	missed := slices.DeleteFunc(slices.Sorted(maps.Keys(a.connected)), func(peer msg.NodeID) bool { return !a.connected[peer] })
	for _, peer := range missed {
		a.connected[peer] = false
	}
	a.mu.Unlock()
	for _, peer := range missed {
		a.sendAll(peer)
	}
}
