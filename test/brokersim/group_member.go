package brokersim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// member is one client process of a group. It finds the coordinator, takes part in the group's protocol, reads the
// partitions that it believes it owns, and commits its positions.
type member struct {
	*Group
	place, starts int
	life          *life
	speaks        protocol
	client        speaker
	instance      *string

	// id and epoch come from the coordinator. In the classic protocol the epoch is a generation.
	id    string
	epoch int32
	// has are the partitions that the member believes it owns, by partition, nil for others.
	has []*reading
	// sure is when the last request was sent whose answer confirmed the member's partitions.
	sure time.Duration
	// admitted is when the member last joined a classic group. The instance id belongs to the latest process.
	admitted time.Duration

	coordinator *node         // as far as the member knows
	asked       []*unanswered // requests to the coordinator without an answer
	sent        time.Duration // when the last request arrives; requests use one connection and stay in order
	leaders     []*node       // of the topic's partitions, as far as the member knows
	commits     int
	// late means that a commit was made but is sent later, like one that a client makes on a separate thread.
	late bool
}

// speaker implements the client's side of a protocol.
type speaker interface {
	// begin joins the group.
	begin()
	// again joins anew, after the coordinator has forgotten the member.
	again()
	// leave tells the coordinator that the member leaves, and then calls done.
	leave(done func())
}

// reading is a partition that a member owns.
type reading struct {
	partition int32
	// position is the next offset to read, -1 while it is unknown. committed is the offset in the last sent commit.
	position, committed int64
	flying              bool
}

func newMember(g *Group, place int, speaks protocol) *member {
	m := &member{Group: g, place: place, life: &life{}, speaks: speaks, epoch: msg.Unassigned}
	for _, other := range g.members {
		if other.place == place {
			m.starts++
		}
	}
	m.has, m.leaders = make([]*reading, len(g.topic.partitions)), make([]*node, len(g.topic.partitions))
	if g.o.static {
		instance := fmt.Sprint("instance ", place)
		m.instance = &instance
	}
	if speaks.knowsEpochs() {
		m.client = &consumerClient{member: m}
	} else {
		m.client = &classicClient{member: m}
	}
	return m
}

// String returns the group's name, the place, and the number of earlier processes at the place.
func (m *member) String() string { return fmt.Sprintf("%s/%d.%d", m.name, m.place, m.starts) }

func (m *member) begin() {
	m.client.begin()
	m.every(m.o.poll, m.poll)
	m.every(m.o.commit, m.commitNow)
}

// in calls f on the process after d.
func (m *member) in(d time.Duration, f func()) {
	m.cluster.clock.AfterFunc(d, func() { m.life.do(f) })
}

// every calls f at intervals. If the process is paused, only one call is due afterwards.
func (m *member) every(d time.Duration, f func()) {
	m.in(d/2+time.Duration(m.random.Int64N(int64(d))), func() {
		f()
		m.every(d, f)
	})
}

func (m *member) travel() time.Duration {
	return 50*time.Microsecond + time.Duration(m.random.ExpFloat64()*float64(200*time.Microsecond))
}

// end ends the process.
func (m *member) end() {
	m.life.end()
	m.lose()
}

// resume continues a paused process.
func (m *member) resume() {
	if m.life.paused && !m.life.dead {
		m.cluster.trace.line(m.cluster.Now(), "member %s goes on", m)
		m.life.resume()
	}
}

// goodbye stops the process cleanly: it commits and leaves the group.
func (m *member) goodbye() {
	if m.life.dead || m.life.paused {
		return
	}
	m.cluster.trace.line(m.cluster.Now(), "member %s leaves", m)
	m.commitNow()
	m.lose()
	m.client.leave(m.end)
	m.in(time.Second, m.end)
}

// groupRequest is a request to a coordinator.
type groupRequest interface {
	msg.Request
	Slot() *msg.Completion
}

// errUnanswered means that the outcome of a request is unknown.
var errUnanswered = errors.New("it was not answered in time")

// unanswered is a request that the coordinator has not answered yet.
type unanswered struct{ finish func(error) }

// disconnect closes the connection to the coordinator and abandons the requests on it, as Kafka's client does.
func (m *member) disconnect() {
	asked := m.asked
	m.coordinator, m.asked = nil, nil
	for _, a := range asked {
		a.finish(errUnanswered)
	}
}

// ask sends a request to the coordinator. answered, unless nil, is called when the coordinator answers, with its node. done
// is called when the answer has arrived, or the request has timed out.
func (m *member) ask(q groupRequest, within time.Duration, answered func(*node, error), done func(error)) {
	a := &unanswered{}
	open := true
	finish := func(err error) {
		if open {
			open = false
			m.asked = slices.DeleteFunc(m.asked, func(other *unanswered) bool { return other == a })
			done(err)
		}
	}
	a.finish = finish
	m.asked = append(m.asked, a)
	if m.coordinator == nil {
		m.coordinator = m.find()
	}
	n := m.coordinator
	if n == nil {
		m.in(retryAfter, func() { finish(kerr.CoordinatorNotAvailable) })
		return
	}
	m.in(within, func() { finish(errUnanswered) })
	life := n.life
	m.sent = max(m.sent, m.cluster.Now()+m.travel())
	m.cluster.clock.AfterFunc(m.sent-m.cluster.Now(), func() {
		if life.dead {
			m.in(m.travel(), func() { finish(errUnanswered) })
			return
		}
		life.do(func() {
			q.Slot().Done = func(err error) {
				if answered != nil {
					answered(n, err)
				}
				m.cluster.clock.AfterFunc(m.travel(), func() {
					if !life.dead {
						m.life.do(func() { finish(err) })
					}
				})
			}
			if err := n.inside.At(msg.GroupCoordinator(m.book.partition)).Post(q); err != nil {
				q.Refuse(err)
			}
		})
	})
}

// find asks a random node for the coordinator.
func (m *member) find() *node {
	n := m.cluster.nodes[m.random.IntN(len(m.cluster.nodes))]
	if !n.running() {
		return nil
	}
	t, there := n.inside.Image().Topic(msg.OffsetsTopic)
	if !there {
		m.cluster.offsetsTopic(n)
		return nil
	}
	if !m.cluster.WatchesOffsets() {
		return nil
	}
	m.book.partition = msg.GroupPartition(m.name, len(t.Partitions))
	return m.cluster.knownLeader(n, msg.TopicPartition{Topic: t.ID, Partition: m.book.partition})
}

// knownLeader returns the leader of a partition, as far as a node knows.
func (c *Cluster) knownLeader(by *node, id msg.TopicPartition) *node {
	l, known := by.inside.Host().Leadership(id)
	if !known || l.Leader == msg.NoNode {
		return nil
	}
	return c.node(int(l.Leader))
}

// moved reports whether a request must be retried, perhaps at another node. If so, it forgets the coordinator.
func (m *member) moved(err error) bool {
	switch {
	case errors.Is(err, kerr.CoordinatorLoadInProgress), errors.Is(err, msg.ErrMailboxFull):
		return true
	case errors.Is(err, errUnanswered), errors.Is(err, msg.ErrStopped), errors.Is(err, kerr.NotCoordinator),
		errors.Is(err, kerr.CoordinatorNotAvailable),
		errors.Is(err, kerr.NotLeaderForPartition):
		m.disconnect()
		return true
	}
	return false
}

// odd reports a violation: an answer that a coordinator must never give to such a request.
func (m *member) odd(what string, err error) {
	m.cluster.violated("group answers", "member %s: %s was answered with: %v", m, what, err)
}

// fenced ends the process, because another one uses its instance id.
func (m *member) fenced() {
	m.cluster.trace.line(m.cluster.Now(), "member %s is fenced, and ends", m)
	m.end()
}

// rival reports whether another process has the member's instance id: an earlier one that still runs, or one that came
// while this one was paused before it had joined. This is for the consumer protocol. In a classic group, the last
// process to join has the id.
func (m *member) rival() bool {
	return slices.ContainsFunc(m.members, func(other *member) bool {
		return other != m && other.place == m.place && !other.life.dead && !other.life.paused &&
			(other.starts < m.starts || len(other.owned()) > 0)
	})
}

// superseded reports whether another process has taken a static member's place. That may also be an earlier process
// that was paused until now. The coordinator may have forgotten this one.
func (m *member) superseded() bool {
	return m.instance != nil && (m.places[m.place-1] != m || slices.ContainsFunc(m.members, func(other *member) bool {
		return other.place == m.place && other.admitted > m.admitted
	}))
}

// lost joins anew, because the coordinator does not know the member any more.
func (m *member) lost(why error) {
	m.cluster.trace.line(m.cluster.Now(), "member %s has lost its place: %v", m, why)
	m.lose()
	m.client.again()
}

// lose drops all partitions of the member without a commit.
func (m *member) lose() { m.keep(nil) }

// owned returns the partitions that the member believes it owns.
func (m *member) owned() []int32 {
	all := []int32{}
	for _, r := range m.has {
		if r != nil {
			all = append(all, r.partition)
		}
	}
	return all
}

// gives reports whether the member owns other partitions than these.
func (m *member) gives(mine []int32) bool {
	return slices.ContainsFunc(m.owned(), func(p int32) bool { return !slices.Contains(mine, p) })
}

// handOver returns how long the member takes to revoke partitions.
func (m *member) handOver() time.Duration {
	return m.travel() + time.Duration(m.random.Float64()*float64(m.o.handOver))
}

// keep drops all partitions except some. It reports whether there were any to drop.
func (m *member) keep(some []int32) (gave bool) {
	for p, r := range m.has {
		if r != nil && !slices.Contains(some, int32(p)) {
			gave = true
			m.has[p] = nil
			m.book.gave(m, int32(p))
		}
	}
	return gave
}

// get adds partitions to those that the member owns.
func (m *member) get(more []int32) (got bool) {
	for _, p := range more {
		if m.has[p] == nil {
			got = true
			m.has[p] = &reading{partition: p, position: -1, committed: -1}
			m.book.got(m, p)
		}
	}
	if got {
		m.fetchOffsets()
	}
	return got
}

// fetchOffsets fetches the committed offsets of partitions whose position is unknown.
func (m *member) fetchOffsets() {
	q := &msg.FetchOffsets{Group: m.name, MemberEpoch: msg.Unassigned}
	if m.speaks.knowsEpochs() {
		id := m.id
		q.MemberID, q.MemberEpoch = &id, m.epoch
	}
	var of []*reading
	for _, r := range m.has {
		if r != nil && r.position < 0 && !r.flying {
			r.flying = true
			of = append(of, r)
			q.Offsets = append(q.Offsets, msg.CommittedOffset{Topic: m.topic.name, Partition: r.partition})
		}
	}
	if of == nil {
		return
	}
	acked := m.book.offsets.acknowledged()
	m.ask(q, requestTimeout, func(_ *node, err error) {
		if err == nil {
			m.book.offsets.fetched(m.String(), q.Offsets, acked)
		}
	}, func(err error) {
		for i, r := range of {
			r.flying = false
			if err == nil {
				r.position = max(q.Offsets[i].Offset, 0)
				r.committed = r.position
			}
		}
		switch {
		case err == nil, m.moved(err), errors.Is(err, kerr.StaleMemberEpoch), errors.Is(err, kerr.UnknownMemberID):
		default:
			m.odd("a fetch of offsets", err)
		}
	})
}

// poll reads from each partition.
func (m *member) poll() {
	m.fetchOffsets()
	for _, r := range m.has {
		if r != nil && r.position >= 0 && !r.flying {
			m.read(r)
		}
	}
}

// readBytes is the maximum number of bytes per read.
const readBytes = 16 << 10

// read reads from a partition at its leader.
func (m *member) read(r *reading) {
	id := m.topic.partitions[r.partition]
	if m.leaders[r.partition] == nil {
		if any := m.cluster.nodes[m.random.IntN(len(m.cluster.nodes))]; any.running() {
			m.leaders[r.partition] = m.cluster.knownLeader(any, id)
		}
	}
	n := m.leaders[r.partition]
	if n == nil {
		return
	}
	r.flying = true
	life, open := n.life, true
	finish := func(next int64) {
		if !open {
			return
		}
		open, r.flying = false, false
		switch {
		case next < 0:
			m.leaders[r.partition] = nil
		case m.has[r.partition] == r:
			m.book.read(m, r, next)
			r.position = next
		}
	}
	m.in(requestTimeout, func() { finish(-1) })
	m.cluster.clock.AfterFunc(m.travel(), func() {
		life.doRead(func() {
			next := m.fetch(n, id, r.position)
			m.in(m.travel(), func() { finish(next) })
		})
	})
}

// fetch reads from the supposed leader, and returns the next offset to read, or -1.
func (m *member) fetch(n *node, id msg.TopicPartition, from int64) int64 {
	p, here := n.partition(id)
	if !here || !serves(n, p.View().State()) {
		return -1
	}
	got, err := p.View().Read(msg.ReadRequest{Offset: from, MaxBytes: readBytes, AtLeastOne: true})
	if err != nil {
		if errors.Is(err, kerr.OffsetOutOfRange) && serves(n, p.View().State()) {
			m.odd(fmt.Sprint("a fetch at the committed offset ", from, " of partition ", id), err)
		}
		return -1
	}
	defer got.Release()
	for _, chunk := range got.Chunks {
		for rest := chunk; len(rest) > 0; {
			var b record.Batch
			if b, rest, err = record.Next(rest); err != nil {
				return -1
			}
			from = b.LastOffset() + 1
		}
	}
	return from
}
