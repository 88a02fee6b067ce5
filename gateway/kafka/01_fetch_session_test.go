package kafka

import (
	"crypto/rand"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/poll"
)

// sessionClient sends the requests of one fetch session, each without a max wait.
type sessionClient struct {
	*client
	id, epoch int32
	version   int16
}

// fetch adds partitions to the session, to be read from offset, and removes those in forget. It returns the answer's
// error and its partitions, with a star for those that have records.
func (c *sessionClient) fetch(offset int64, add, forget []int32) (int16, string) {
	c.Helper()
	req := newFetchRequest(c.version, "topic", offset, add...)
	if add == nil {
		req.Topics = nil
	}
	req.MaxWaitMillis, req.SessionID, req.SessionEpoch = 0, c.id, c.epoch
	if forget != nil {
		req.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{Topic: "topic", TopicID: topicID("topic"), Partitions: forget}}
	}
	resp := roundTrip[*kmsg.FetchResponse](c.client, req)
	if c.epoch == 0 {
		c.id = resp.SessionID
	}
	c.epoch++
	var reported []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			s := strconv.Itoa(int(p.Partition))
			if p.ErrorCode != 0 {
				s += "!" + strconv.Itoa(int(p.ErrorCode))
			}
			if len(p.RecordBatches) > 0 {
				s += "*"
			}
			reported = append(reported, s)
		}
	}
	return resp.ErrorCode, strings.Join(reported, " ")
}

func (c *sessionClient) expectFetch(what string, offset int64, add, forget []int32, code int16, want string) {
	c.Helper()
	if gotCode, got := c.fetch(offset, add, forget); gotCode != code || got != want {
		c.Errorf("%s: error %d and %q, want %d and %q", what, gotCode, got, code, want)
	}
}

// The versions run side by side: a fetch below a high watermark without records takes openingWait.
func TestFetchSessionReportsOnlyChanges(t *testing.T) {
	t.Parallel()
	var versions sync.WaitGroup
	for _, version := range []int16{7, 12, 13, 18} {
		versions.Go(func() { t.Run(fmt.Sprint("v", version), func(t *testing.T) { sessionReportsOnlyChanges(t, version) }) })
	}
	versions.Wait()
}

func sessionReportsOnlyChanges(t *testing.T, version int16) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 3)
	s, addr := env.startServer()
	c := &sessionClient{client: dial(t, addr), version: version}
	c.expectFetch("a full request", 0, []int32{0, 1, 2}, nil, 0, "0 1 2")
	if c.id == 0 {
		t.Fatal("no session was created")
	}
	c.expectFetch("no changes", 0, nil, nil, 0, "")
	parts[1].append("a")
	c.expectFetch("records", 0, nil, nil, 0, "1*")
	c.expectFetch("the client continues after the records", 1, []int32{1}, nil, 0, "")
	parts[0].update(func(p *fakePartition) { p.appendLocked(newBatch("b")) })
	c.expectFetch("the high watermark moved, with records", 0, nil, nil, 0, "0*")
	c.expectFetch("read", 1, []int32{0}, nil, 0, "")
	parts[2].update(func(p *fakePartition) { p.state.LogEnd, p.state.HighWatermark, p.state.LastStable = 5, 5, 5 })
	c.expectFetch("the high watermark moved without a record", 0, nil, nil, 0, "2")
	parts[2].update(func(p *fakePartition) { p.state.LastStable = 4 })
	c.expectFetch("the last stable offset moved", 0, nil, nil, 0, "2")
	c.expectFetch("the client continues", 3, []int32{2}, nil, 0, "")
	parts[2].update(func(p *fakePartition) { p.state.LogStart = 2 })
	c.expectFetch("the log start moved", 0, nil, nil, 0, "2")
	parts[2].update(func(p *fakePartition) { p.state.Role = msg.Follower })
	c.expectFetch("an error", 0, nil, nil, 0, "2!6")
	c.expectFetch("the error is reported again", 0, nil, nil, 0, "2!6")
	parts[2].update(func(p *fakePartition) { p.state.Role = msg.Leader })
	c.expectFetch("the error is over", 0, nil, nil, 0, "2")
	parts[2].append("c")
	c.expectFetch("a partition is removed", 0, nil, []int32{2}, 0, "")
	parts[0].append("d")
	parts[1].append("d")
	c.expectFetch("partitions that had records come last", 0, nil, nil, 0, "1* 0*")
	before := c.epoch
	c.epoch = before + 5
	c.expectFetch("a wrong epoch", 0, nil, nil, kerr.InvalidFetchSessionEpoch.Code, "")
	c.epoch, c.id = before, c.id+1
	c.expectFetch("a wrong id", 0, nil, nil, kerr.FetchSessionIDNotFound.Code, "")
	c.epoch, c.id = before, c.id-1
	id := c.id
	c.epoch = finalSessionEpoch
	c.expectFetch("the last request", 0, []int32{1}, nil, 0, "1*")
	c.epoch, c.id = before, id
	c.expectFetch("the session is closed", 0, nil, nil, kerr.FetchSessionIDNotFound.Code, "")
	s.sessions.mu.Lock()
	defer s.sessions.mu.Unlock()
	if n := len(s.sessions.sessions); n != 0 || s.sessions.memory.InUse() != 0 {
		t.Errorf("%d sessions with %d bytes are left", n, s.sessions.memory.InUse())
	}
}

func TestFetchSessionRejectsSwitchFromNamesToIDs(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic("topic", 1)
	_, addr := env.startServer()
	c := &sessionClient{client: dial(t, addr), version: 12}
	c.expectFetch("by name", 0, []int32{0}, nil, 0, "0")
	c.version = 13
	c.expectFetch("by id", 0, nil, nil, kerr.FetchSessionTopicIDError.Code, "")
}

func TestFetchSessionWithoutPartitionsIsClosed(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic("topic", 1)
	_, addr := env.startServer()
	c := &sessionClient{client: dial(t, addr), version: 13}
	c.expectFetch("full", 0, []int32{0}, nil, 0, "0")
	c.expectFetch("the last partition is removed", 0, nil, []int32{0}, 0, "")
	c.expectFetch("gone", 0, nil, nil, kerr.FetchSessionIDNotFound.Code, "")
}

func TestFetchSessionEviction(t *testing.T) {
	now := time.Unix(1000, 0)
	parts := func(n int) []fetchPart {
		list := make([]fetchPart, n)
		for i := range list {
			list[i].partition = int32(i)
		}
		return list
	}
	c := newSessionCache(2, rand.Reader)
	small, large := c.open(auth.Anonymous, parts(1), sessionTerms{}, true, now), c.open(auth.Anonymous, parts(3), sessionTerms{}, true, now)
	if small == 0 || large == 0 {
		t.Fatal("free slots were not used")
	}
	if c.open(auth.Anonymous, parts(9), sessionTerms{}, true, now.Add(time.Minute)) != 0 {
		t.Error("a new session was evicted")
	}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.SessionEpoch = 13, 1
	now = now.Add(staleSessionAge + time.Second)
	for _, id := range []int32{small, large} {
		req.SessionID = id
		if _, err := c.resume(req, now); err != nil {
			t.Fatal(err)
		}
	}
	if c.open(auth.Anonymous, parts(1), sessionTerms{}, true, now) != 0 {
		t.Error("a session that is in use was evicted for one that is not larger")
	}
	medium := c.open(auth.Anonymous, parts(2), sessionTerms{}, true, now)
	if medium == 0 || c.sessions[small] != nil {
		t.Error("a larger session did not take the smallest one's slot")
	}
	now = now.Add(staleSessionAge + time.Second)
	req.SessionID = medium
	if _, err := c.resume(req, now); err != nil {
		t.Fatal(err)
	}
	if c.open(auth.Anonymous, parts(1), sessionTerms{}, true, now) == 0 || c.sessions[large] != nil {
		t.Error("an unused session was not evicted")
	}
	if got := c.memory.InUse(); got != 3*sessionPartBytes {
		t.Errorf("%d bytes are counted, want %d", got, 3*sessionPartBytes)
	}
	if c.open(auth.Anonymous, []fetchPart{{topic: string(make([]byte, maxSessionBytes))}}, sessionTerms{}, true, now.Add(time.Hour)) != 0 {
		t.Error("a session exceeds the limit for all sessions")
	}
}

func TestSessionEpochsWrap(t *testing.T) {
	if nextSessionEpoch(1) != 2 || nextSessionEpoch(math.MaxInt32) != 1 {
		t.Error("the epoch after MaxInt32 must be 1")
	}
}

func TestFetchSessionContinuesOnAnotherConnection(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	_, addr := env.startServer(func(o *Options) { o.Clock = virtual })
	c := &sessionClient{client: dial(t, addr), version: 13}
	c.expectFetch("full", 0, []int32{0}, nil, 0, "0")
	waiting := dial(t, addr)
	req := newFetchRequest(13, "topic", 0)
	req.Topics, req.SessionID, req.SessionEpoch = nil, c.id, c.epoch
	waiting.send(req)
	poll.Until(t, "the waiter", func() bool { return p.waiterCount() == 1 })
	c.epoch++
	c.expectFetch("on another connection", 0, nil, nil, 0, "")
	p.append("a")
	virtual.Advance(time.Duration(req.MaxWaitMillis) * time.Millisecond)
	_, body := waiting.receive()
	if resp := decodeReply[*kmsg.FetchResponse](t, req, body); resp.ErrorCode != kerr.InvalidFetchSessionEpoch.Code ||
		len(resp.Topics) != 0 {
		t.Errorf("the overtaken request got %+v, want INVALID_FETCH_SESSION_EPOCH", resp)
	}
}

func TestFetchSessionPartitionsAreBounded(t *testing.T) {
	now := time.Unix(1000, 0)
	c := newSessionCache(2, rand.Reader)
	req := newFetchRequest(13, "topic", 0, 0, 1)
	req.SessionID, req.SessionEpoch = c.open(auth.Anonymous, requestedParts(req), sessionTerms{}, true, now), 1
	others := c.memory.For(auth.Anonymous)
	others.GrowUpTo(maxSessionBytes, 0)
	req.Topics[0].Partitions[0].Partition = 9
	if _, err := c.resume(req, now); err != kerr.FetchSessionIDNotFound || c.memory.InUse() != others.Held() {
		t.Errorf("got %v with %d bytes, want that the session is gone", err, c.memory.InUse())
	}
	if c.open(auth.User("bob"), requestedParts(req), sessionTerms{}, true, now) == 0 {
		t.Error("another principal got no session, want one")
	}
}
