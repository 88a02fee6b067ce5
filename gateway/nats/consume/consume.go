package consume

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/led"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// Options of a Consumers.
type Options struct {
	Node msg.NodeID
	// Dial connects to the node's own NATS server. Token authenticates the connection as one of the node itself.
	Dial  func() (net.Conn, error)
	Token string
	// SyncRelay waits until the connection that serves authenticated clients has read what is queued for it. It may be nil.
	SyncRelay func()
	// HasSubscribers reports whether any client or node in the cluster subscribes to a subject.
	HasSubscribers func(subject string) bool
	// Image returns the cluster metadata as this node knows it. Directory finds local partitions, and the leaders of
	// all. System has the actors of this node, and addresses those of others.
	Image     func() *metadata.Image
	Directory msg.Directory
	// InUse lists the local partitions that clients write to.
	InUse  func() []msg.TopicPartition
	System *actors.System
	Clock  clock.Clock
	// OffsetsTopic calls its argument when __consumer_offsets exists and has leaders, or with the reason why it does
	// not.
	OffsetsTopic func(func(*metadata.Topic, error))
	// Tell sends a notification to the other nodes, which pass it to Hear.
	Tell func([]byte)
	Log  zerolog.Logger
	// Random is the source for a unique inbox subject, on which other nodes answer.
	Random io.Reader
	// Authority decides what clients that have logged in may do.
	Authority *auth.Authority
	// Quotas limit what clients read. If nil, there are none.
	Quotas *quota.Quotas
	// Expansion is the node's memory for what requests and stored batches expand to. If nil, it has no limit.
	Expansion *budget.Budget
	// Members limits the number of sessions of one principal on this node. The default is 10 000.
	Members int
}

// Consumers serves all reading clients of a node. It is safe for concurrent use.
type Consumers struct {
	o    Options
	conn *wire.Conn
	// tails is a separate connection for tails. The server slows down a connection whose messages go to subscribers
	// that fall behind, and nothing else limits tails.
	tails      *wire.Conn
	led        *led.Subjects
	inbox      string // prefix of the subjects on which other nodes answer
	dispatcher actors.Ref
	stats      counters
	shares
	background sync.WaitGroup // of largeReads

	mu            sync.Mutex
	closed        bool
	sessions      map[memberKey]*session
	byNumber      map[int64]*session
	lastNumber    int64
	readers       map[msg.TopicPartition]*reader
	checkTimer    clock.Timer // checks regularly for tail subscribers
	checksToSkip  int         // how many checks to skip; only used by runChecks
	lookups       map[int64]*lookup
	remoteFetches map[remoteFetchID]remoteFetch
	largeReads    map[*largeRead]struct{}
}

// memberKey identifies a member.
type memberKey struct{ group, member string }

// Open connects to the NATS server and begins to answer requests.
func Open(o Options) (*Consumers, error) {
	if o.Members == 0 {
		o.Members = maxMembers
	}
	var random [8]byte
	if _, err := io.ReadFull(o.Random, random[:]); err != nil {
		return nil, fmt.Errorf("creating an inbox for answers of other nodes: %w", err)
	}
	c := &Consumers{
		o: o, inbox: fmt.Sprintf("%s%d-%x.", nodeInbox, o.Node, random),
		sessions: map[memberKey]*session{}, byNumber: map[int64]*session{}, readers: map[msg.TopicPartition]*reader{},
		lookups: map[int64]*lookup{}, remoteFetches: map[remoteFetchID]remoteFetch{},
		shares: newShares(o.Members), largeReads: map[*largeRead]struct{}{},
	}
	if err := c.connect(); err != nil {
		return nil, fmt.Errorf("opening the NATS API for reading: %w", err)
	}
	var err error
	if c.dispatcher, err = o.System.Spawn(actors.Spec{Name: "native-dispatcher", New: func() actors.Actor { return dispatcher{c} },
		MailboxBytes: 2 * maxQueuedBytes}); err != nil {
		c.conn.Close()
		c.tails.Close()
		return nil, fmt.Errorf("opening the NATS API for reading: %w", err)
	}
	c.led = led.NewSubjects(led.Options{
		Conn: c.conn, Queue: leaders, Subject: protocol.LeaderFetchSubject, Image: o.Image, Clock: o.Clock,
		Handle: func(id msg.TopicPartition, _ string, m *wire.Message) { c.receiveLeaderFetch(id, m) }, Unknown: c.refuseUnknown,
	})
	c.conn.Subscribe(protocol.GroupAny, wire.QueueGroup, func(m *wire.Message) { c.ReceiveRequest(nil, m) })
	c.conn.Subscribe(protocol.FetchAny, wire.QueueGroup, c.ReceiveFetch)
	c.conn.Subscribe(c.inbox+"*.*", "", c.receiveAnswer)
	c.conn.Sync()
	o.Authority.OnChange(c.rightsChanged)
	c.runChecks()
	return c, nil
}

func (c *Consumers) connect() (err error) {
	o := wire.Options{Dial: c.o.Dial, Token: c.o.Token, Name: fmt.Sprintf("node-%d-readers", c.o.Node), Clock: c.o.Clock, Log: c.o.Log}
	if c.conn, err = wire.Open(o); err != nil {
		return err
	}
	o.Name = fmt.Sprintf("node-%d-tails", c.o.Node)
	if c.tails, err = wire.Open(o); err != nil {
		c.conn.Close()
	}
	return err
}

// Close stops all actors, waits for them until ctx ends, and closes the connections. Members stay in their groups until
// their sessions time out there, so that another node can take them over.
func (c *Consumers) Close(ctx context.Context) {
	c.mu.Lock()
	c.closed = true
	if c.checkTimer != nil {
		c.checkTimer.Stop()
	}
	all := []actors.Ref{c.dispatcher}
	for _, s := range c.sessions {
		all = append(all, s.ref)
	}
	for _, r := range c.readers {
		all = append(all, r.ref)
	}
	for l := range c.largeReads {
		l.cancel(errLeaderMoves)
	}
	c.mu.Unlock()
	stopped := make(chan struct{}, len(all))
	for _, ref := range all {
		c.o.System.Stop(ref, func() { stopped <- struct{}{} })
	}
	for range all {
		select {
		case <-stopped:
		case <-ctx.Done():
		}
	}
	c.conn.Close()
	c.tails.Close()
	c.background.Wait()
}

// Lead subscribes for partitions that this node already leads.
func (c *Consumers) Lead(all ...msg.TopicPartition) { c.led.Lead(all...) }

// LeadershipChanged is called on the partition's actor whenever the leadership of a local partition changes, or the
// partition becomes idle or is used again.
func (c *Consumers) LeadershipChanged(id msg.TopicPartition, s *msg.State) {
	switch {
	case !s.Leads(c.o.Node):
		c.led.Leave(id)
		c.stopReader(id)
	case s.Idle:
		c.led.Lead(id)
		c.stopUnusedReader(id)
	default:
		c.led.Lead(id)
		c.startReader(id, s.HighWatermark)
	}
}

// Changed must be called after every change of the cluster metadata. A new topic may have leaders before the metadata has
// it.
func (c *Consumers) Changed() { c.led.Changed() }

// takeover notifies the other nodes that a member now has its session on Node.
type takeover struct {
	Group  string     `json:"group"`
	Member string     `json:"member"`
	Node   msg.NodeID `json:"node"`
}

// Hear receives a notification that another node sent with Tell.
func (c *Consumers) Hear(data []byte) {
	var t takeover
	if err := json.Unmarshal(data, &t); err != nil || t.Node == c.o.Node {
		return
	}
	if s := c.find(memberKey{t.Group, t.Member}); s != nil {
		_ = s.ref.Post(takenOver{}) // an error means that the session has ended anyway
	}
}

// find returns a member's session on this node, or nil.
func (c *Consumers) find(k memberKey) *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sessions[k]
}

// receiveAnswer receives answers of other nodes to fetches and lookups. The subject ends with the session's number and
// the fetch's token.
func (c *Consumers) receiveAnswer(m *wire.Message) {
	number, token, ok := numbers(string(m.Subject[len(c.inbox):]))
	if !ok {
		return
	}
	a := parseRemoteAnswer(m)
	a.token = token
	c.mu.Lock()
	s, l := c.byNumber[number], c.lookups[token]
	if a.status != nil || a.err != nil {
		delete(c.remoteFetches, remoteFetchID{number, token})
	}
	c.mu.Unlock()
	switch {
	case number == 0 && l != nil:
		l.receiveAnswer(a)
	case s != nil:
		// If the session's mailbox is full, the answer is lost, and the session fetches again after a timeout.
		_ = s.ref.Post(a)
	}
}

// numbers parses two numbers separated by a dot.
func numbers(text string) (a, b int64, ok bool) {
	for i := range len(text) {
		if text[i] != '.' {
			continue
		}
		a, bad := strconv.ParseInt(text[:i], 10, 64)
		b, worse := strconv.ParseInt(text[i+1:], 10, 64)
		return a, b, bad == nil && worse == nil
	}
	return 0, 0, false
}
