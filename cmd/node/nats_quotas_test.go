package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// A client with the quota tiny, in bytes per second, uses it up with its first record. A record of recordSize then takes it
// almost a minute, as a few bytes a second are always read.
const (
	tiny       = 1
	recordSize = 50 << 10
)

// setQuota sets a quota, or removes it if value is 0. Of is the entity: types and names in turn, with "" for the default.
func (s *secured) setQuota(key string, value float64, of ...string) {
	s.Helper()
	entry := kadm.AlterClientQuotaEntry{Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: value, Remove: value == 0}}}
	for i := 0; i < len(of); i += 2 {
		part := kadm.ClientQuotaEntityComponent{Type: of[i], Name: &of[i+1]}
		if of[i+1] == "" {
			part.Name = nil
		}
		entry.Entity = append(entry.Entity, part)
	}
	changed, err := s.admin.AlterClientQuotas(s.Context(), []kadm.AlterClientQuotaEntry{entry})
	if err != nil || changed[0].Err != nil {
		s.Fatalf("setting the quota %s of %v: %+v, %v", key, of, changed, err)
	}
}

// quotaClients are a client that will have a quota, another one that will have none, and the entity of the first.
type quotaClients struct {
	*secured
	greedy, other *nats.Conn
	of            []string
}

// withQuotaClients runs a test with clients that log in, and with one that does not have to.
func withQuotaClients(t *testing.T, f func(quotaClients)) {
	t.Run("users", func(t *testing.T) {
		t.Parallel()
		s := newSecured(t, "ann", "bob")
		for _, user := range []string{"ann", "bob"} {
			s.allow(user, kadm.NewACLs().Topics("orders").Groups("ann", "bob").Operations(kadm.OpRead, kadm.OpWrite))
		}
		createTopic(t, s.node, "orders", 1)
		f(quotaClients{s, s.connect("ann"), s.connect("bob"), []string{"user", "ann"}})
	})
	t.Run("without logins", func(t *testing.T) {
		t.Parallel()
		o := options(t, t.TempDir())
		o.NATS = "127.0.0.1:0"
		n := start(t, o)
		s := &secured{T: t, node: n, admin: kadm.NewClient(client(t, n))}
		createTopic(t, s.node, "orders", 1)
		f(quotaClients{s, s.connect("ann"), nil, []string{"user", "ANONYMOUS", "client-id", "nats"}})
	})
}

func TestNATSPublisherPausesWhenItsQuotaIsUsedUp(t *testing.T) {
	t.Parallel()
	withQuotaClients(t, func(c quotaClients) {
		const records = 5
		value := strings.Repeat("x", recordSize)
		c.setQuota("producer_byte_rate", tiny, c.of...)
		if failure, answer := c.request(c.greedy, "troupe.orders", "small"); failure != "" {
			c.Fatalf("the first record: %s", answer.Data)
		}
		if err := c.greedy.FlushTimeout(patience); err != nil {
			c.Errorf("a ping during the pause: %v", err)
		}
		answers, err := c.greedy.SubscribeSync(nats.NewInbox())
		if err != nil {
			c.Fatal(err)
		}
		for range records - 1 {
			if err := c.greedy.PublishRequest("troupe.orders", answers.Subject, []byte(value)); err != nil {
				c.Fatal(err)
			}
		}
		stored := records
		for i := 0; c.other != nil && i < 5; i++ {
			if failure, answer := c.request(c.other, "troupe.orders", value); failure != "" {
				c.Fatalf("another client: %s", answer.Data)
			}
			stored++
		}
		if n, _, _ := answers.Pending(); n != 0 {
			c.Errorf("%d records were stored during the pause", n)
		}
		c.setQuota("producer_byte_rate", 0, c.of...)
		for range records - 1 {
			if answer, err := answers.NextMsg(patience); err != nil || answer.Header.Get(protocol.ErrorName) != "" {
				c.Fatalf("after the pause: %v, %v", answer, err)
			}
		}
		if ends, err := c.admin.ListEndOffsets(c.Context(), "orders"); err != nil || ends["orders"][0].Offset != int64(stored) {
			c.Errorf("the topic ends at %+v, %v, want %d", ends, err, stored)
		}
	})
}

// pull returns the records that a member of the client's own group gets at once, and acknowledges them.
func (c quotaClients) pull(conn *nats.Conn, group string, wait time.Duration) (records int) {
	c.Helper()
	answers, err := conn.SubscribeSync(nats.NewInbox())
	if err != nil {
		c.Fatal(err)
	}
	defer func() { _ = answers.Unsubscribe() }()
	body := fmt.Sprintf(`{"member":"m","topics":["orders"],"reset":"earliest","wait_ms":%d,"auto_commit":true`, wait.Milliseconds())
	if err := conn.PublishRequest("troupe.group."+group+".pull", answers.Subject, []byte(body+"}")); err != nil {
		c.Fatal(err)
	}
	next := ""
	for {
		m, err := answers.NextMsg(patience)
		if err != nil {
			c.Fatalf("pulling: %v", err)
		}
		if m.Header.Get(protocol.StatusHeader) != "" {
			break
		}
		next = m.Header.Get(protocol.NextHeader)
		records++
	}
	if next != "" {
		commit := fmt.Sprintf(`{"member":"m","offsets":[{"topic":"orders","partition":0,"offset":%s}]}`, next)
		if failure, answer := c.request(conn, "troupe.group."+group+".commit", commit); failure != "" {
			c.Fatalf("committing during the pause: %s", answer.Data)
		}
	}
	return records
}

func TestNATSConsumerPausesWhenItsQuotaIsUsedUp(t *testing.T) {
	t.Parallel()
	withQuotaClients(t, func(c quotaClients) {
		const records = 30
		for range records {
			if failure, answer := c.request(c.greedy, "troupe.orders", strings.Repeat("x", recordSize)); failure != "" {
				c.Fatalf("publishing: %s", answer.Data)
			}
		}
		c.setQuota("consumer_byte_rate", tiny, c.of...)
		got := 0
		for got == 0 { // the first pulls may only join the group
			got = c.pull(c.greedy, "ann", time.Second)
		}
		if again := c.pull(c.greedy, "ann", 10*time.Millisecond); again != 0 || got == records {
			c.Errorf("%d records were delivered at once and %d during the pause, want a few and none", got, again)
		}
		if failure, answer := c.request(c.greedy, "troupe.fetch.orders.p0", `{"offset":0}`); failure != "THROTTLING_QUOTA_EXCEEDED" {
			c.Errorf("fetching during the pause: %q, %v", failure, answer.Header)
		}
		for all := 0; c.other != nil && all < records; {
			all += c.pull(c.other, "bob", time.Second)
		}
		c.setQuota("consumer_byte_rate", 0, c.of...)
		for got < records {
			got += c.pull(c.greedy, "ann", time.Second)
		}
		if got != records {
			c.Errorf("%d records were delivered, want %d", got, records)
		}
	})
}

// The fetches share their reply subject, as those of a client with a single inbox do.
func TestWaitingNATSFetchesGetNothingOnceTheQuotaIsOverdrawn(t *testing.T) {
	t.Parallel()
	withQuotaClients(t, func(c quotaClients) {
		c.setQuota("consumer_byte_rate", tiny, c.of...)
		const body = `{"offset":0,"wait_ms":60000}`
		subjects := []string{protocol.FetchSubject("orders", 0), protocol.LeaderFetchSubject("orders", 0)}
		poll.Until(c, "the partition has a leader", func() bool {
			failure, _ := c.request(c.greedy, subjects[0], `{"offset":0}`)
			return failure == ""
		})
		answers := c.send(c.greedy, subjects[0], body)
		for _, subject := range subjects {
			if err := c.greedy.PublishRequest(subject, answers.Subject, []byte(body)); err != nil {
				c.Fatal(err)
			}
		}
		poll.Until(c, "the fetches wait", func() bool { return c.node.gateways.broker.Load().Reader().Waiting() == 3 })
		c.request(c.greedy, "troupe.orders", strings.Repeat("x", recordSize))
		var got []string
		for range 4 {
			m, err := answers.NextMsg(patience)
			if err != nil {
				c.Fatalf("got %q, and then %v", got, err)
			}
			got = append(got, cmp.Or(m.Header.Get(protocol.ErrorName), m.Header.Get(protocol.StatusHeader), "record"))
		}
		if want := []string{"record", "end", "THROTTLING_QUOTA_EXCEEDED", "THROTTLING_QUOTA_EXCEEDED"}; !slices.Equal(got, want) {
			c.Errorf("got %q, want %q", got, want)
		}
	})
}

// Nothing else can slow a tail down.
func TestTailDropsRecordsWhenQuotaIsUsedUp(t *testing.T) {
	t.Parallel()
	withQuotaClients(t, func(c quotaClients) {
		if c.other == nil {
			c.Skip("nobody knows who subscribes to a tail without a login")
		}
		tails := map[*nats.Conn]*nats.Subscription{}
		for _, conn := range []*nats.Conn{c.greedy, c.other} {
			tail, err := conn.SubscribeSync(protocol.TailSubject("orders"))
			if err != nil {
				c.Fatal(err)
			}
			tails[conn] = tail
			poll.Until(c, "the tail delivers", func() bool {
				c.request(c.other, "troupe.orders", "before")
				_, err := tail.NextMsg(10 * time.Millisecond)
				return err == nil
			})
		}
		c.setQuota("consumer_byte_rate", tiny, c.of...)
		last := strings.Repeat("x", recordSize)
		c.request(c.other, "troupe.orders", last)
		c.receive(tails[c.greedy], last)
		c.request(c.other, "troupe.orders", "dropped")
		c.receive(tails[c.other], "dropped")
		c.setQuota("consumer_byte_rate", 0, c.of...)
		c.request(c.other, "troupe.orders", "after")
		for {
			m, err := tails[c.greedy].NextMsg(patience)
			if err != nil || bytes.Equal(m.Data, []byte("dropped")) {
				c.Fatalf("the tail of a client without a quota delivers %v, %v", m, err)
			}
			if string(m.Data) == "after" {
				return
			}
		}
	})
}

// connectAtOnce opens n connections, closes them, and returns how many the node has accepted.
func (c quotaClients) connectAtOnce(address string, n int) (accepted int) {
	results := make(chan error)
	for range n {
		go func() {
			conn, err := nats.Connect(address, nats.UserInfo("ann", "ann"), nats.Timeout(patience))
			if err == nil {
				conn.Close()
			}
			results <- err
		}()
	}
	for range n {
		if err := <-results; err == nil {
			accepted++
		} else if errors.Is(err, nats.ErrAuthorization) {
			c.Errorf("connecting to %s: %v, want no answer to the login", address, err)
		}
	}
	return accepted
}

func TestNATSConnectionsAreLimitedByAddress(t *testing.T) {
	t.Parallel()
	withQuotaClients(t, func(c quotaClients) {
		c.setQuota("connection_creation_rate", tiny, "ip", "127.0.0.1")
		addresses := []string{c.node.NATSAddr()}
		if c.node.WebSocketAddr() != "" {
			addresses = append(addresses, "ws://"+c.node.WebSocketAddr())
		}
		for _, address := range addresses {
			poll.Until(c, "connections are refused", func() bool { return c.connectAtOnce(address, 20) < 20 })
		}
		if err := c.greedy.FlushTimeout(patience); err != nil {
			c.Errorf("a client that was connected before: %v", err)
		}
	})
}
