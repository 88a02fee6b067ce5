package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/wal/record"
)

// Fetch (1) reads record batches of some partitions, and waits if there are none.
//
// v4: magic 2 and read_committed; v5: log start; v7: sessions (KIP-227); v9: leader epochs (KIP-320); v10: zstd; v11:
// rack, and fetching from followers (KIP-392), 01_fetch_follower.go; v12: flexible, diverging epochs (KIP-595); v13:
// topics by id (KIP-516); v15: the replica's state is a tagged field; v16: NOT_LEADER_OR_FOLLOWER comes with the
// leader's address (KIP-951); v17, v18: for followers only.
//
// Partitions are read in the order of the request, or of its session, up to the request's max bytes and each
// partition's max bytes. The first partition that has data returns at least one batch, however large (KIP-74).
// Batches are returned whole, so the first may begin before the requested offset. Records take memory from the node's
// budget, FetchBytes. When that is nearly used up, responses get smaller; when it is used up, they wait. While the
// client's quota is overdrawn, a response has no records, as in Kafka: otherwise each new connection would get a burst.
//
// A request waits, for at most its max wait, while no partition has an error and all partitions together have less
// than its min bytes (01_fetch_min_bytes.go). It registers one waiter with all its partitions; the first to wake it
// makes it read again.
func init() { register(4, 18, (*Server).fetch) }

// partitionRequest is what a client requests of a partition.
type partitionRequest struct {
	offset           int64
	epoch            int32 // the leader epoch that the client knows; -1 if it sends none
	lastFetchedEpoch int32 // the leader epoch of the record before offset; -1 if the client sends none
	maxBytes         int32
}

func newPartitionRequest(p *kmsg.FetchRequestTopicPartition) partitionRequest {
	return partitionRequest{offset: p.FetchOffset, epoch: p.CurrentLeaderEpoch, lastFetchedEpoch: p.LastFetchedEpoch,
		maxBytes: p.PartitionMaxBytes}
}

// fetchPart is one partition of a fetch, and its answer.
type fetchPart struct {
	index     int // index in the fetch
	topic     string
	id        msg.TopicID
	request   partitionRequest
	partition int32

	code                                int16
	highWatermark, lastStable, logStart int64
	read                                msg.ReadResult
	readCommitted                       bool // the answer lists the aborted transactions, even if there are none
	opening                             bool // the partition is idle, and has records that are read when it is open
	omit                                bool // leave it out of the answer: the session's client knows all of it

	miss *msg.Miss // its records are in object storage (01_fetch_remote.go)

	diverges       bool
	divergingEpoch int32
	divergingEnd   int64

	hasPreferred bool // the client should fetch from the replica on node preferred
	preferred    msg.NodeID
	isAhead      bool // of this follower; preferred is the leader, and is sent only if the follower does not catch up

	redirected            bool
	leaderID, leaderEpoch int32

	// replica is the partition to wait at for more records, nil if there is an error. epoch is its leader epoch.
	replica msg.Partition
	epoch   int32

	acknowledged int64      // msg.State.Acknowledged when the fetch arrived
	leaderless   *msg.State // in which the partition was found to wait for its next leader, or nil (01_fetch_leader.go)

	member  *sessionPart // the partition in the session; nil without one
	settled bool         // the client knows all of it, once it has the answer (01_fetch_settled.go)
}

// fetch is the state of one Fetch request. Its methods run on the connection's goroutine.
type fetch struct {
	server         *Server
	call           *conn.Call
	version        int16
	isolation      msg.Isolation
	minBytes       int
	maxBytes       int
	maxWait        time.Duration
	rack           string // the client's rack; "" for none
	allowFollowers bool   // followers may serve the client
	// parts are the partitions to read: in a session, those that are not settled (01_fetch_settled.go).
	parts []fetchPart

	// session is the session that an incremental request continues, and sessionEpoch the epoch that its next request
	// must have. full is set if the client requests a new session.
	session      *session
	sessionEpoch int32
	full         bool

	deadline  clock.Timer
	terms     sessionTerms // those under which the partitions were last read, and when
	now       time.Time
	timedOut  bool // the max wait is over
	starved   bool // the budget was used up when some partition was read
	throttled bool // the client's consumer_byte_rate is overdrawn, so the response has no records
	answered  bool
	isFirst   bool // on its connection
	// large is nil unless the fetch has many partitions or has read large frames (01_fetch_memory.go).
	large  *largeFetch
	waiter *fetchWaiter
}

func (s *Server) fetch(c *conn.Call, req *kmsg.FetchRequest) {
	f := &fetch{
		server: s, call: c, version: req.Version, isolation: msg.Isolation(req.IsolationLevel),
		maxBytes: min(int(req.MaxBytes), s.Limits.FetchMaxBytes), maxWait: requestTimeout(req.MaxWaitMillis),
	}
	state := stateOf(c.Connection())
	f.isFirst, state.hasFetched = !state.hasFetched, true
	if expires := state.login.expires; !expires.IsZero() {
		f.maxWait = min(f.maxWait, expires.Sub(s.Clock.Now())) // no later record is for this client
	}
	f.maxBytes = s.Quotas.AtOnce(c.Client(), quota.Consumed, f.maxBytes)
	f.minBytes = min(int(req.MinBytes), f.maxBytes)
	if f.allowFollowers = supportsFollowerFetch(req); f.allowFollowers {
		f.rack = req.Rack
	}
	if err := f.begin(req); err != nil {
		c.Failed(err.Code)
		f.answered = true
		c.Finish(&fetchAnswer{server: s, version: f.version, code: err.Code})
		return
	}
	*req = kmsg.FetchRequest{Version: req.Version} // the fetch may wait long, and keeps only its parts, whose strings are copies
	c.ReleaseFrame(len(f.parts) * elementMemory)
	state.fetch.record(f, s.Clock.Now())
	f.step()
}

// begin determines the partitions to read: those of the request, or of its session.
func (f *fetch) begin(req *kmsg.FetchRequest) *kerr.Error {
	now := f.server.Clock.Now()
	if req.SessionEpoch == firstSessionEpoch || req.SessionEpoch == finalSessionEpoch {
		if req.SessionID != 0 {
			f.server.sessions.close(req.SessionID)
		}
		f.full = req.SessionEpoch == firstSessionEpoch
		if f.parts = requestedParts(req); len(f.parts) > f.server.Image().Partitions() {
			f.parts = dedupeParts(f.parts) // more than exist: some are repeated or unknown
		}
		return nil
	}
	var err *kerr.Error
	if f.session, err = f.server.sessions.resume(req, now); err != nil {
		return err
	}
	f.sessionEpoch = nextSessionEpoch(req.SessionEpoch)
	return nil
}

func requestedParts(req *kmsg.FetchRequest) []fetchPart {
	total := 0
	for i := range req.Topics {
		total += len(req.Topics[i].Partitions)
	}
	parts := make([]fetchPart, 0, total)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			parts = append(parts, fetchPart{index: len(parts), topic: t.Topic, id: t.TopicID, partition: t.Partitions[j].Partition,
				request: newPartitionRequest(&t.Partitions[j])})
		}
	}
	return parts
}

// dedupeParts removes repeated partitions.
func dedupeParts(parts []fetchPart) []fetchPart {
	seen := map[sessionKey]bool{}
	var kept []fetchPart
	for _, p := range parts {
		if key := (sessionKey{p.topic, p.id, p.partition}); !seen[key] {
			seen[key] = true
			p.index = len(kept)
			kept = append(kept, p)
		}
	}
	return kept
}

const (
	// budgetRetryInterval is how soon a fetch retries that found the budget used up. minBytesRetryInterval is how
	// soon a fetch that has some data, but less than its min bytes, looks for more, so that a busy partition is not
	// read for each of its batches.
	budgetRetryInterval   = 5 * time.Millisecond
	minBytesRetryInterval = 10 * time.Millisecond
)

// step reads all partitions, then answers or waits.
func (f *fetch) step() {
	if f.answered {
		return
	}
	a := &fetchAnswer{server: f.server, version: f.version, memory: f.server.fetchBudget.For(f.call.Client().Principal)}
	if pause := f.server.Quotas.Pause(f.call.Client(), quota.Consumed); pause > 0 {
		f.throttled = true
		f.call.Throttle(min(pause, maxFetchPause))
	}
	final := f.readAll(a) || f.throttled
	starved := f.starved && a.bytes == 0
	unsynced := f.awaitsSync()
	delayed := starved || f.awaitsOpening(a) || unsynced // there are records, which can't be read yet
	if final || f.timedOut || !delayed && (f.hasEnough(a) || f.maxWait <= 0) || f.session == nil && len(f.parts) == 0 {
		f.answer(a)
		return
	}
	a.Done()
	f.releaseForWait()
	for i := range f.parts {
		f.parts[i].read = msg.ReadResult{}
	}
	f.wait(starved, a.bytes > 0 && !unsynced)
}

// readAll reads every partition, and reports whether one of them has an answer that must be sent at once, such as an
// error.
func (f *fetch) readAll(a *fetchAnswer) (final bool) {
	rights := f.server.rightsVersion.Load()
	f.now = f.server.Clock.Now()
	image := f.server.Image()
	f.starved = false
	f.terms = sessionTerms{image.Offset(), rights, f.call.Client(), f.isolation, f.allowFollowers, f.rack}
	if f.session != nil {
		f.parts = f.parts[:0]
		if f.reserveParts(f.session.size()) {
			f.parts = f.session.unsettledParts(f, f.parts)
			f.reserveParts(len(f.parts))
		}
	}
	a.parts = f.parts
	var topic *metadata.Topic
	var refused *kerr.Error
	for i := range f.parts {
		yieldInBulk(i)
		p := &f.parts[i]
		if i == 0 || p.topic != f.parts[i-1].topic || p.id != f.parts[i-1].id {
			topic, refused = f.findTopic(image, p)
		}
		p.miss = nil
		err := refused
		if err == nil {
			err = f.readPart(image, topic, p, a)
		}
		if err != nil {
			p.fail(err)
			f.call.Failed(err.Code)
			a.redirect(p, f.call.Listener)
		}
		p.settled = err == nil && f.settles(p)
		final = final || err != nil || p.diverges || p.hasPreferred && !p.isAhead
		a.bytes += p.read.Bytes
	}
	return final
}

// findTopic finds the topic of a partition. A missing topic is nil. The error says that the client may not read it.
func (f *fetch) findTopic(image *metadata.Image, p *fetchPart) (t *metadata.Topic, refused *kerr.Error) {
	name := p.topic
	if f.version >= 13 {
		if t, _ = image.TopicByID(p.id); t == nil {
			return nil, nil
		}
		name = t.Name
	}
	if !rights.Consume.Allows(f.server.Authority, f.call.Client(), name) {
		return nil, rights.Consume.Code()
	}
	t, _ = image.Topic(name)
	return t, nil
}

// readPart reads one partition for an answer.
func (f *fetch) readPart(image *metadata.Image, topic *metadata.Topic, p *fetchPart, a *fetchAnswer) *kerr.Error {
	p.replica, p.read, p.diverges, p.hasPreferred, p.redirected, p.opening = nil, msg.ReadResult{}, false, false, false, false
	p.isAhead, p.leaderless = false, nil
	if topic == nil && f.version >= 13 {
		return kerr.UnknownTopicID
	}
	hosted, view, err := f.server.findLocalReplica(topic, p.partition, p.request.epoch)
	switch {
	case (err == nil || err == kerr.FencedLeaderEpoch) && f.awaitsLeader(topic, p, view.State()):
		p.setOffsets(hosted, view.State())
		p.leaderless = view.State()
		return nil
	case err != nil:
		return err
	case !f.canRead(view.State()):
		return kerr.NotLeaderForPartition
	}
	noteServed(f.call, topic, p.partition)
	if f.version < 10 && f.server.configs.Topic(image, topic).Compression == record.Zstd {
		return kerr.UnsupportedCompressionType
	}
	state := view.State()
	f.server.Broker.Reader().NoteRequest(msg.TopicPartition{Topic: topic.ID, Partition: p.partition}, p.request.offset, state)
	if err := state.CheckEnd(p.request.offset); err != nil { // before the epochs, by which it would look like a truncation
		return kerr.TypedErrorForCode(msg.Code(err))
	}
	p.setOffsets(hosted, state)
	p.readCommitted = f.isolation == msg.ReadCommitted
	if f.deadline == nil {
		p.acknowledged = state.Acknowledged()
	}
	if state.Role == msg.Follower && p.request.offset > state.HighWatermark {
		return f.returnToLeader(p, state)
	}
	if p.request.lastFetchedEpoch >= 0 {
		epoch, end, err := view.EndOffsetForEpoch(p.request.lastFetchedEpoch)
		switch {
		case err != nil:
			return kerr.TypedErrorForCode(msg.Code(err))
		case epoch < 0 || end < 0:
			return kerr.OffsetOutOfRange
		case epoch < p.request.lastFetchedEpoch || end < p.request.offset:
			p.diverges, p.divergingEpoch, p.divergingEnd = true, epoch, end
			return nil
		}
	}
	if f.sendsElsewhere(image, topic, p, view) {
		return nil
	}
	return f.readRecords(p, view, a)
}

// setOffsets makes the answer one without records, with the offsets that the local replica shows. The partition is
// read again when those change, or when a pending leadership change is complete: only then can the answer name the
// leader.
func (p *fetchPart) setOffsets(hosted msg.Partition, state *msg.State) {
	p.replica, p.epoch, p.code = hosted, state.Epoch, 0
	p.highWatermark, p.lastStable, p.logStart = state.HighWatermark, state.LastStable, state.LogStart
}

// readable returns the offset up to which the isolation level may read.
func (p *fetchPart) readable(isolation msg.Isolation) int64 {
	if isolation == msg.ReadCommitted {
		return p.lastStable
	}
	return p.highWatermark
}

// fail sets an error as the partition's answer, without any offsets.
func (p *fetchPart) fail(err *kerr.Error) {
	p.code, p.replica, p.readCommitted = err.Code, nil, false
	p.highWatermark, p.lastStable, p.logStart = -1, -1, -1
}

func (f *fetch) answer(a *fetchAnswer) {
	f.answered = true
	if f.deadline != nil {
		f.deadline.Stop()
	}
	f.stopWaiting()
	f.openForNextFetch()
	f.reportFailedLoads()
	a.large = f.large
	for i := range f.parts {
		read := &f.parts[i].read
		read.CountConsumed(read.Bytes, read.Records())
		f.countRackBytes(read.Bytes)
	}
	switch {
	case f.session != nil:
		f.omitUnchanged(a)
	case f.full:
		a.sessionID = f.server.sessions.open(f.call.Client().Principal, a.parts, f.terms, f.version >= 13, f.server.Clock.Now())
	}
	f.server.Activity.Read(f.now)
	f.call.Finish(a)
}

// omitUnchanged leaves out the partitions about which there is nothing new for the session's client.
func (f *fetch) omitUnchanged(a *fetchAnswer) {
	f.session.mu.Lock()
	defer f.session.mu.Unlock()
	a.sessionID = f.session.id
	if f.session.epoch != f.sessionEpoch {
		// Another request of this session has been handled in the meantime.
		a.code = kerr.InvalidFetchSessionEpoch.Code
		f.call.Failed(a.code)
	}
	for i := range a.parts {
		p := &a.parts[i]
		p.omit = a.code != 0 || !f.session.recordReported(p.member, p)
	}
}
