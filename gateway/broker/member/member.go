package member

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// Place identifies a partition by its topic's name.
type Place struct {
	Topic     string
	Partition int32
}

// Compare orders places by topic and partition number.
func (p Place) Compare(other Place) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Partition, other.Partition))
}

// phase is the state of the membership.
type phase int8

const (
	notJoined phase = iota // not a member, or no longer: it joins when its client requests records
	joined                 // the coordinator knows it
	fenced                 // fenced by the coordinator: it leaves first, in order to join again
	left                   // it has left, and the session is over
)

// Member is one member of a group. It is not safe for concurrent use. Every method is an event that happens at the
// given time; afterwards, Effects returns what to do.
//
// Invariants: partitions is sorted, and has the partitions that the coordinator has assigned, except for those given
// up. unacknowledged has the deliveries up to last. The used counters of a push are the sums over it. At most one
// fetch, that of fetchingFrom, has not been answered by Waiting or Fetched.
type Member struct {
	// Decoding limits what RunFetched decodes. The session replaces it for each read.
	Decoding Decoding
	// ReserveRoom sets the memory for unacknowledged deliveries, in bytes, and reports whether it could. It must grant less than
	// before. Nil has no limit.
	ReserveRoom func(total int) bool
	// SizeOf looks a topic up. If it is nil, no partition counts as added.
	SizeOf func(topic string) TopicSize

	group       string
	now         time.Time
	settings    model.Membership // with defaults
	host        string
	lastRequest time.Time // when the client last sent a request

	phase             phase
	epoch             int32
	rejectedEpoch     int32 // the last one that the coordinator has rejected, which a client may still send
	heartbeatInFlight bool
	heartbeatSent     bool             // a heartbeat was sent, so the coordinator may know the member, whatever it answered
	heartbeatAt       time.Time        // when the next heartbeat is due
	confirmedAt       time.Time        // when a heartbeat last succeeded
	coordinatorErr    error            // why the last heartbeat got no answer from a coordinator
	claims            []model.Position // sorted, one for each place

	partitions []*partition
	paused     []Place // sorted
	// changed, lost and failure are reported in the next status. changed means that the assignment differs from the
	// previous one.
	changed bool
	lost    []Place
	failure error
	// resets are reported in the next status of a pull or push, and leftOut in the response to the next commit.
	resets  []model.Reset
	leftOut leftOut

	// formerTopics has the topics from which the client has got records of the partitions that the member no longer has (recreated.go).
	formerTopics map[Place]msg.TopicID

	// firstSizes, hasCommitted and transacts decide where a partition without an offset starts, and whether that is stored (starts.go).
	firstSizes              map[string]TopicSize
	hasCommitted, transacts bool

	fetchingOffsets bool      // a request for committed offsets is in flight
	fetchOffsetsAt  time.Time // the earliest time for the next such request
	first           int64     // the number before the first delivery
	last            int64
	unacknowledged  []sent

	demand       *demand // nil if the client has no pull or push
	fetchingFrom *partition
	decodingFrom *partition // its fetch waits for Decoded
	turns        turns
	tokens       int64
	// recordSize is the average size of recent records, in bytes.
	recordSize int

	effects []Effect
}

// partition is a partition of the member.
type partition struct {
	id    msg.TopicPartition
	place Place
	// since is the member epoch in which the partition was assigned, or 0 if the client brought it from another node.
	since int32

	// revoking means that the partition must be given up, revocationSent that the client knows this. assignmentSent
	// means that the client knows that it has the partition.
	revoking, revocationSent, assignmentSent bool
	revokedAt                                time.Time
	paused                                   bool

	// position is the offset of the next record to send, or -1 if it is not known. start, if set, is then the position
	// to resolve.
	position int64
	start    *model.Start
	// committed is where to begin again if the client acknowledges no delivery. done is the offset after the
	// acknowledged records. confirmed is the last offset that the coordinator has accepted. Each is -1 if there is none.
	committed, done, confirmed int64
	epoch                      int32 // of the last record sent
	seek                       *seeking
	// startUnstored means that committed is a start which the coordinator has not confirmed. missed is the position that the log did not
	// have, until start is resolved, and otherwise -1.
	startUnstored bool
	missed        int64
	rewound       []rewound
	// gapStart and gapEnd enclose the last runs without records, or are 0. outOfRange means that the log does not have position, and that
	// the client decides where to continue.
	gapStart, gapEnd int64
	outOfRange       bool
	// deliveredEnd is the offset after the highest record that the client has got, or 0.
	deliveredEnd int64

	fetch *fetching
	// fetchTime is how long the last fetch took that did not wait for records.
	fetchTime time.Duration
	// tried means that the partition was read since the current pull or push began, hasMore that it has more records.
	tried, hasMore bool
	retryAt        time.Time
	// Its leader has been unavailable from failingSince until failedAt. Both are zero after a fetch has succeeded.
	failingSince, failedAt time.Time
	// err is the reason why the partition can't be read until the client seeks.
	err error
}

// isOf reports whether the partition belongs to the topic with this id, or the id is not given. The topic may have been
// recreated since a client or coordinator sent the id.
func (p *partition) isOf(id msg.TopicID) bool { return id == (msg.TopicID{}) || id == p.id.Topic }

// pastGap returns where the next record from an offset on can be. Markers and aborted records need not be read or kept again.
func (p *partition) pastGap(offset int64) int64 {
	if p.gapStart <= offset && offset < p.gapEnd {
		return p.gapEnd
	}
	return offset
}

// New returns a new member. Its delivery numbers are derived from the current time, so that two sessions of one member
// never use the same numbers.
func New(now time.Time, group, id, host string) *Member {
	first := now.UnixMilli() * 1000
	return &Member{
		group: group, now: now, lastRequest: now, host: host, settings: model.Membership{Member: id}, first: first, last: first,
		recordSize: 1 << 10,
	}
}

// Effects returns the actions that are due, and forgets them.
func (m *Member) Effects() []Effect {
	all := m.effects
	m.effects = nil
	return all
}

// IsJoining reports whether the member has yet to learn its epoch. The group may know it from another session.
func (m *Member) IsJoining() bool { return m.epoch == 0 }

func (m *Member) emit(e Effect) { m.effects = append(m.effects, e) }

// Pull requests records on reply. It ends the previous pull or push.
func (m *Member) Pull(now time.Time, q *model.PullRequest, reply string) {
	m.now = now
	m.endDemand()
	if err := m.update(&q.Membership); err != nil {
		m.refuse(reply, err)
		return
	}
	m.receive(&q.Receipt, true)
	wait := time.Duration(clamp(q.WaitMillis, 0, model.MaxWaitMillis)) * time.Millisecond
	m.begin(&demand{subject: reply, until: now.Add(wait), long: wait > m.sessionTimeout()/2}, q.Batch, q.MaxBytes)
	m.settle()
}

// ForgetPull ends a pull that has delivered nothing, without a status. It precedes a Pull with the same reply subject: that client would
// take the status for the response to its new pull, stay one response behind, and so get each batch twice.
func (m *Member) ForgetPull(now time.Time) {
	m.now = now
	if d := m.demand; d != nil && !d.push && d.messages == 0 {
		m.demand = nil
	}
}

// Push requests records on a subject, for as long as there is credit. The answer goes to reply.
func (m *Member) Push(now time.Time, q *model.PushRequest, reply string) {
	m.now = now
	m.endDemand()
	if err := m.update(&q.Membership); err != nil {
		m.refuse(reply, err)
		return
	}
	m.receive(&q.Receipt, true)
	m.begin(&demand{push: true, subject: q.Deliver, idleAt: now.Add(idleInterval)}, q.Credit, q.MaxBytes)
	m.sendStatus(reply, model.StatusEnd)
	m.settle()
}

// Credit acknowledges deliveries, and allows a push to continue.
func (m *Member) Credit(now time.Time, q *model.CreditRequest, reply string) {
	m.now, m.lastRequest = now, now
	m.receive(&q.Receipt, false)
	if d := m.demand; d != nil && d.push {
		d.allow(q.Credit, q.MaxBytes)
	} else if d != nil {
		d.long = false
	}
	m.sendStatus(reply, model.StatusEnd)
	m.settle()
}

// EndPull ends the current pull as if its wait were over.
func (m *Member) EndPull(now time.Time) {
	m.now = now
	m.endDemand()
	m.settle()
}

// Leave ends the membership.
func (m *Member) Leave(now time.Time, q *model.LeaveRequest, reply string) {
	m.now = now
	m.endDemand()
	m.leave(q.Returns, reply)
}

// Exclude ends the membership for the given reason, which the client learns: it may not read the group any more.
func (m *Member) Exclude(now time.Time, why error) {
	m.now, m.failure = now, why
	if d := m.demand; d != nil && d.push {
		m.sendStatus(d.subject, model.StatusIdle)
	}
	m.endDemand()
	m.leave(false, "")
}

// TakenOver means that another node has taken over the member: this session ends, but the membership continues.
func (m *Member) TakenOver(now time.Time) {
	m.now = now
	m.endDemand()
	m.stop()
}

// stalledTick is the delay of a Tick which shows that the node has stood still.
const stalledTick = 3 * time.Second

// Tick handles timeouts. It must be called at the time that Due returns.
func (m *Member) Tick(now time.Time) {
	// A node that stood still could not hear its client, nor that another node has taken the member over, which a leave would expel.
	if due := m.Due(); !due.IsZero() && now.Sub(due) >= stalledTick {
		m.lastRequest = now
	}
	m.now = now
	if m.phase == left {
		return
	}
	m.extendHeldPull()
	if !now.Before(m.lastRequest.Add(m.sessionTimeout())) {
		m.endDemand()
		m.leave(false, "")
		return
	}
	for _, p := range m.partitions {
		if p.fetch != nil && !now.Before(p.fetch.until) {
			m.forgetFetch(p)
		}
	}
	m.giveUpOverdue()
	m.settle()
}

// Due returns when to call Tick, or zero for never.
func (m *Member) Due() time.Time {
	if m.phase == left {
		return time.Time{}
	}
	due := m.lastRequest.Add(m.sessionTimeout())
	sooner := func(t time.Time) {
		if t.Before(due) {
			due = t
		}
	}
	if !m.heartbeatInFlight && (m.phase == joined || m.demand != nil) {
		sooner(m.heartbeatAt)
	}
	if d := m.demand; d != nil && !d.push && d.messages > 0 && d.sentAt.Add(transferTimeout).After(m.now) {
		sooner(d.sentAt.Add(transferTimeout))
	}
	if end := m.turnEnd(); end.After(m.now) {
		sooner(end)
	}
	if m.lacksOffsets() && !m.fetchingOffsets {
		sooner(m.fetchOffsetsAt)
	}
	if d := m.demand; d != nil && d.push {
		sooner(d.idleAt)
	} else if d != nil && d.until.After(m.now) {
		sooner(d.until)
	} else if d != nil { // only a fetch keeps the pull open
		for _, p := range m.partitions {
			if p.fetch != nil && d.awaits(p.fetch).After(m.now) {
				sooner(d.awaits(p.fetch))
			}
		}
	}
	for _, p := range m.partitions {
		if p.fetch != nil {
			sooner(p.fetch.until)
		} else if p.retryAt.After(m.now) {
			sooner(p.retryAt)
		}
		if at := m.giveUpAt(p); !at.IsZero() {
			sooner(at)
		}
	}
	return due
}

// settle runs after every event and starts all actions that are due.
func (m *Member) settle() {
	if m.phase == left {
		return
	}
	m.heartbeat()
	m.fetchOffsets()
	m.growRoom()
	m.fetchNext()
	m.finish()
}

func (m *Member) sortLost() {
	slices.SortFunc(m.lost, Place.Compare)
	m.lost = slices.Compact(m.lost)
}

// refuse answers a request with an error.
func (m *Member) refuse(reply string, err error) {
	if reply != "" {
		m.emit(SendStatus{Subject: reply, Kind: model.StatusEnd, Status: model.Status{Member: m.settings.Member, MemberEpoch: m.epoch,
			Delivery: m.last, Error: model.ErrorOf(err)}})
	}
	m.settle()
}

// sendStatus sends a status with everything that has changed since the previous one.
func (m *Member) sendStatus(subject, kind string) {
	if subject != "" {
		m.emit(m.status(subject, kind))
	}
}

// status builds the status, and marks its contents as reported.
func (m *Member) status(subject, kind string) SendStatus {
	s := model.Status{
		Member: m.settings.Member, MemberEpoch: m.epoch, Delivery: m.last, Assignment: []model.Partitions{},
		Lost: partitionsOf(m.lost), Gaps: m.gaps(), Error: model.ErrorOf(m.failure),
	}
	if m.failure == nil && m.phase == notJoined {
		s.Error = model.ErrorOf(m.coordinatorErr)
	}
	if age := m.now.Sub(m.confirmedAt); m.phase == joined && (m.coordinatorErr != nil || m.heartbeatInFlight && age > heartbeatOverdue) {
		s.UnconfirmedMillis = age.Milliseconds()
	}
	for _, p := range m.partitions {
		if p.revoking {
			s.Revoking, p.revocationSent = withPlace(s.Revoking, p.place, msg.TopicID{}), true
		} else {
			s.Assignment, p.assignmentSent = withPlace(s.Assignment, p.place, p.id.Topic), true
		}
		if m.isUnavailable(p) {
			s.Unavailable = withPlace(s.Unavailable, p.place, msg.TopicID{})
		}
	}
	if d := m.demand; d != nil && subject == d.subject {
		s.Resets, m.resets = m.resets, nil
	}
	if d := m.demand; d != nil && subject == d.subject && !d.push {
		s.Messages, s.More = d.messages, m.canPullMore()
		if s.Error == nil && d.messages == 0 {
			s.Error = model.ErrorOf(m.stoppedBy())
		}
	}
	m.changed, m.lost, m.failure = false, nil, nil
	return SendStatus{Subject: subject, Kind: kind, Status: s}
}

// stoppedBy returns the error of a partition that waits for a seek, or nil. Each pull without records repeats it, as the client would
// otherwise conclude that it has read everything.
func (m *Member) stoppedBy() error {
	for _, p := range m.partitions {
		if p.err != nil && !p.paused && !p.revoking {
			return p.err
		}
	}
	return nil
}

// partitionsOf groups sorted places by topic.
func partitionsOf(places []Place) []model.Partitions {
	var all []model.Partitions
	for _, p := range places {
		all = withPlace(all, p, msg.TopicID{})
	}
	return all
}

func withPlace(all []model.Partitions, p Place, id msg.TopicID) []model.Partitions {
	if n := len(all); n == 0 || all[n-1].Topic != p.Topic || all[n-1].TopicID != id {
		all = append(all, model.Partitions{Topic: p.Topic, TopicID: id})
	}
	last := &all[len(all)-1]
	last.Partitions = append(last.Partitions, p.Partition)
	return all
}

// placesOf converts partitions that a client named to sorted places.
func placesOf(named []model.Partitions) []Place {
	var all []Place
	for _, t := range named {
		for _, n := range t.Partitions {
			all = append(all, Place{t.Topic, n})
		}
	}
	slices.SortFunc(all, Place.Compare)
	return slices.Compact(all)
}

// partition returns a partition of the member, or nil.
func (m *Member) partition(at Place) *partition {
	if i, found := slices.BinarySearchFunc(m.partitions, at, func(p *partition, at Place) int { return p.place.Compare(at) }); found {
		return m.partitions[i]
	}
	return nil
}

// clamp limits n to a range.
func clamp[N int | int64](n, lowest, highest N) N { return max(lowest, min(n, highest)) }
