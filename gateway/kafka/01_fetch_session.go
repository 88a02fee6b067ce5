package kafka

import (
	"encoding/binary"
	"io"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
)

// A fetch session remembers which partitions a client fetches, so that each request names only the partitions that
// have changed, and each answer contains only the partitions with news (KIP-227).
//
// A client requests a session with session id 0 and epoch 0, and the answer has the session's id. The next request
// has epoch 1, and so on; MaxInt32 is followed by 1. Epoch -1 closes the session, and epoch 0 with an id replaces the
// session by a new one.

const (
	firstSessionEpoch = 0
	finalSessionEpoch = -1
	// staleSessionAge is how long a session must be unused before any other session may take its slot, and how old it
	// must be before a larger session may (min.incremental.fetch.session.eviction.ms in Kafka's code).
	staleSessionAge = 2 * time.Minute
	// maxSessionBytes bounds the sessions of one principal. Beyond it, its clients are served without sessions.
	maxSessionBytes = 64 << 20
	// sessionPartBytes is the memory for a partition in a session, without the name of its topic.
	sessionPartBytes = 200
)

// sessionKey identifies a partition as the client does: by the topic's name or, from v13 on, by its id.
type sessionKey struct {
	topic     string
	id        msg.TopicID
	partition int32
}

// sessionPart is a partition in a session: what the client requests of it, and what was last reported to the client.
type sessionPart struct {
	sessionKey
	request partitionRequest
	// The offsets last reported; -1 causes the partition to be reported again.
	highWatermark, lastStable, logStart int64
	// replica is the partition if it is settled, else nil, and epoch its leader epoch (01_fetch_settled.go).
	replica    msg.Partition
	epoch      int32
	waiter     *sessionWaiter // registered with the partition, or nil
	prev, next *sessionPart
}

// session is the fetch session of one client. Its linked list contains each partition of the map once.
type session struct {
	id           int32
	usesTopicIDs bool
	created      time.Time
	lastUsed     time.Time // guarded by the cache's mutex
	memory       budget.Reservation

	mu    sync.Mutex
	epoch int32 // the epoch that the next request must have
	parts map[sessionKey]*sessionPart
	bytes int // of parts
	// root is the sentinel of the linked list, which has the partitions in the order in which they are read.
	root      sessionPart
	terms     sessionTerms
	waiters   *sessionWaiters
	unsettled int // how many partitions the last fetch has read; the next one allocates for as many
}

func newSession(usesTopicIDs bool, now time.Time) *session {
	s := &session{usesTopicIDs: usesTopicIDs, created: now, lastUsed: now, epoch: 1, parts: map[sessionKey]*sessionPart{},
		waiters: &sessionWaiters{}}
	s.root.prev, s.root.next = &s.root, &s.root
	return s
}

func (s *session) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.parts)
}

// setRequest adds a partition at the end, or updates what is requested of it.
func (s *session) setRequest(key sessionKey, request partitionRequest) *sessionPart {
	p := s.parts[key]
	if p == nil {
		p = &sessionPart{sessionKey: key, highWatermark: -1, lastStable: -1, logStart: -1}
		s.parts[key] = p
		s.bytes += sessionPartBytes + len(key.topic)
		s.pushBack(p)
	}
	p.request = request
	p.unsettle()
	return p
}

func (s *session) removePartition(key sessionKey) {
	if p := s.parts[key]; p != nil {
		delete(s.parts, key)
		s.bytes -= sessionPartBytes + len(key.topic)
		p.prev.next, p.next.prev = p.next, p.prev
		p.unsettle()
	}
}

func (s *session) pushBack(p *sessionPart) {
	p.prev, p.next = s.root.prev, &s.root
	p.prev.next, p.next.prev = p, p
}

// recordReported records what an answer reports of partition p, and returns whether that is new to the client. A
// partition that had data moves to the end of the list, so that the next answer begins with those that got no space
// in this one.
func (s *session) recordReported(p *sessionPart, f *fetchPart) bool {
	changed := f.read.Bytes > 0 || f.code != 0 || f.diverges || f.hasPreferred ||
		p.highWatermark != f.highWatermark || p.lastStable != f.lastStable || p.logStart != f.logStart
	// With an error all three are -1, so that the partition is reported again when the error is gone.
	p.highWatermark, p.lastStable, p.logStart = f.highWatermark, f.lastStable, f.logStart
	if f.read.Bytes > 0 {
		p.prev.next, p.next.prev = p.next, p.prev
		s.pushBack(p)
	}
	if f.settled {
		p.replica, p.epoch = f.replica, f.epoch
	}
	return changed
}

// update applies a request's changes.
func (s *session) update(req *kmsg.FetchRequest) {
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			s.setRequest(sessionKey{t.Topic, t.TopicID, t.Partitions[j].Partition}, newPartitionRequest(&t.Partitions[j]))
		}
	}
	for i := range req.ForgottenTopics {
		t := &req.ForgottenTopics[i]
		for _, p := range t.Partitions {
			s.removePartition(sessionKey{t.Topic, t.TopicID, p})
		}
	}
}

func nextSessionEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// sessionCache holds the node's sessions.
type sessionCache struct {
	mu       sync.Mutex
	slots    int
	random   io.Reader
	sessions map[int32]*session
	sizes    map[int32]int // number of partitions of each session
	memory   *budget.Budget
}

func newSessionCache(slots int, random io.Reader) *sessionCache {
	return &sessionCache{slots: slots, random: random, sessions: map[int32]*session{}, sizes: map[int32]int{},
		memory: budget.New(2 * maxSessionBytes)}
}

// resume finds the session of an incremental request, applies the request's changes, and advances its epoch. If the
// request removes the last partition, the session is closed, and the returned session and error are nil.
func (c *sessionCache) resume(req *kmsg.FetchRequest, now time.Time) (*session, *kerr.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sessions[req.SessionID]
	if s == nil {
		return nil, kerr.FetchSessionIDNotFound
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.epoch != req.SessionEpoch {
		return nil, kerr.InvalidFetchSessionEpoch
	}
	if s.usesTopicIDs != (req.Version >= 13) {
		return nil, kerr.FetchSessionTopicIDError
	}
	s.update(req)
	switch {
	case len(s.parts) == 0:
		c.remove(s.id)
		return nil, nil
	case !c.resize(s):
		c.remove(s.id)
		return nil, kerr.FetchSessionIDNotFound
	}
	s.lastUsed = now
	s.epoch = nextSessionEpoch(s.epoch)
	return s, nil
}

// resize records the size of a session, and reports whether its principal's share has room for it.
func (c *sessionCache) resize(s *session) bool {
	c.sizes[s.id] = len(s.parts)
	more := s.bytes - s.memory.Held()
	if more < 0 {
		s.memory.Correct(more)
	}
	return more <= 0 || s.memory.TryGrow(more)
}

// close removes a session, if it exists.
func (c *sessionCache) close(id int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(id)
}

func (c *sessionCache) remove(id int32) {
	if s := c.sessions[id]; s != nil {
		s.waiters.closed.Store(true)
		s.memory.Release()
	}
	delete(c.sizes, id)
	delete(c.sessions, id)
}

// open creates a session for a full request whose answer is parts, and returns its id. It returns 0 if there is no
// room: the client is then served without a session.
func (c *sessionCache) open(owner auth.Principal, parts []fetchPart, terms sessionTerms, usesTopicIDs bool, now time.Time) int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(parts) == 0 || !c.findSlot(len(parts), now) {
		return 0
	}
	s := newSession(usesTopicIDs, now)
	if s.id = c.newID(); s.id == 0 {
		return 0
	}
	s.terms, s.memory = terms, c.memory.For(owner)
	for i := range parts {
		f := &parts[i]
		s.recordReported(s.setRequest(sessionKey{f.topic, f.id, f.partition}, f.request), f)
	}
	c.sessions[s.id] = s
	if !c.resize(s) {
		c.remove(s.id)
		return 0
	}
	return s.id
}

// newID returns a random id that no session has, or 0 if the random source fails.
func (c *sessionCache) newID() int32 {
	for {
		var b [4]byte
		if _, err := io.ReadFull(c.random, b[:]); err != nil {
			return 0
		}
		id := int32(binary.BigEndian.Uint32(b[:]) & math.MaxInt32)
		if id != 0 && c.sessions[id] == nil {
			return id
		}
	}
}

// findSlot finds a slot for a session of size partitions, and reports whether there is one. If none is free, it
// removes the session that was unused for longest, if that is stale, or else the smallest of the sessions older than
// staleSessionAge, if it has fewer than size partitions.
func (c *sessionCache) findSlot(size int, now time.Time) bool {
	if len(c.sessions) < c.slots {
		return true
	}
	var oldest, smallest *session
	for _, s := range c.sessions {
		if oldest == nil || s.lastUsed.Before(oldest.lastUsed) || s.lastUsed.Equal(oldest.lastUsed) && s.id < oldest.id {
			oldest = s
		}
		if now.Sub(s.created) < staleSessionAge {
			continue
		}
		if smallest == nil || c.sizes[s.id] < c.sizes[smallest.id] || c.sizes[s.id] == c.sizes[smallest.id] && s.id < smallest.id {
			smallest = s
		}
	}
	switch {
	case oldest != nil && now.Sub(oldest.lastUsed) > staleSessionAge:
		c.remove(oldest.id)
	case smallest != nil && c.sizes[smallest.id] < size:
		c.remove(smallest.id)
	default:
		return false
	}
	return true
}
