package server

import (
	"cmp"
	"math"
	"runtime/metrics"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rs/zerolog"
)

const (
	// maxBufferedBytes limits what a server holds for all its clients: their subscriptions, and the messages that they have not read.
	// Beyond it, the principal with the most loses its largest connections. The server's own limits are per connection. A node with
	// more than 1 GiB of memory gets more: see bufferLimit.
	maxBufferedBytes = 192 << 20
	// tokenBytes is roughly the memory for one token of a subscription's subject.
	tokenBytes = 300
	// measureAfterBytes is how much the process must have allocated before the buffers are measured again, so an idle node never
	// does it. itemsPerCheck is how many connections and subscriptions are measured per check, on average.
	measureAfterBytes = maxBufferedBytes / 8
	itemsPerCheck     = 10_000
)

// bufferLimit returns maxBufferedBytes for each GiB of the node's memory, and at least once.
func bufferLimit(memory int64) int {
	return int(max(maxBufferedBytes, (memory>>20)*(maxBufferedBytes>>10)))
}

// buffers enforces bufferLimit. It reacts within a check or a few, since the server has no hook to ask beforehand.
type buffers struct {
	limit int
	// principalOf returns whose account that is. If it is nil, all clients are one principal.
	principalOf func(account string) string
	// allocated is what the process had allocated at the last measurement.
	allocated    uint64
	checksToSkip int
}

// buffered is what the server holds for one connection.
type buffered struct {
	id        uint64
	principal string
	bytes     int
}

func (b *buffers) check(s *server.Server, log zerolog.Logger) {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	now := sample[0].Value.Uint64()
	if b.checksToSkip--; now-b.allocated < measureAfterBytes || b.checksToSkip >= 0 {
		return
	}
	all, items, err := b.measure(s)
	if err != nil {
		log.Warn().Err(err).Msg("the NATS server does not report what it holds for clients")
	}
	b.allocated, b.checksToSkip = now, items/itemsPerCheck
	for _, c := range excess(all, b.limit) {
		log.Warn().Str("principal", c.principal).Int("bytes", c.bytes).Int("limit", b.limit).
			Msg("a NATS client is disconnected: the subscriptions and unread messages of all clients exceed the limit")
		_ = s.DisconnectClientByID(c.id) // an error means that it has gone
	}
}

// measure returns the clients of a server, and the number of connections and subscriptions.
func (b *buffers) measure(s *server.Server) (all []buffered, items int, err error) {
	// The node's own connections have a subscription for each topic and each partition that it leads, which are costly to list.
	found, err := s.Connz(&server.ConnzOptions{Limit: math.MaxInt32})
	if err != nil || !slices.ContainsFunc(found.Conns, func(c *server.ConnInfo) bool { return c.Port != 0 }) {
		return nil, 0, err
	}
	found, err = s.Connz(&server.ConnzOptions{Username: true, SubscriptionsDetail: true, Limit: math.MaxInt32})
	if err != nil {
		return nil, 0, err
	}
	for _, c := range found.Conns {
		if items += 1 + len(c.SubsDetail); c.Port == 0 {
			continue // an internal connection of this node
		}
		one := buffered{id: c.Cid, bytes: c.Pending}
		if b.principalOf != nil {
			one.principal = b.principalOf(c.Account)
		}
		for _, sub := range c.SubsDetail {
			one.bytes += 2*len(sub.Subject) + len(sub.Queue) + len(sub.Sid) + (strings.Count(sub.Subject, ".")+1)*tokenBytes
		}
		all = append(all, one)
	}
	return all, items, nil
}

// excess returns the connections to close so that the others fit into a limit.
func excess(all []buffered, limit int) (closed []buffered) {
	total, sums, conns := 0, map[string]int{}, map[string][]buffered{}
	slices.SortFunc(all, func(a, b buffered) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, c := range all {
		total += c.bytes
		sums[c.principal] += c.bytes
		conns[c.principal] = append(conns[c.principal], c)
	}
	for total > limit {
		most, bytes := "", 0
		for principal, sum := range sums {
			if sum > bytes {
				most, bytes = principal, sum
			}
		}
		c := conns[most][0]
		closed, conns[most] = append(closed, c), conns[most][1:]
		total, sums[most] = total-c.bytes, bytes-c.bytes
	}
	return closed
}
