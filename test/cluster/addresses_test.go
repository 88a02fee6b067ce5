package cluster

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
)

const probedPartitions = 6

// createProbedTopic creates the topic probed, and writes to it.
func createProbedTopic(t *testing.T, c *Cluster) {
	t.Helper()
	if _, err := admin(t, c).CreateTopic(t.Context(), probedPartitions, 3, nil, "probed"); err != nil {
		t.Fatal(err)
	}
	checkConvergence(t, c)
}

// awaitNATSPublishes waits until NATS clients of every node reach every partition of the topic probed.
func awaitNATSPublishes(t *testing.T, c *Cluster) {
	t.Helper()
	for _, n := range c.All() {
		poll.Until(t, fmt.Sprintf("node %d has all routes", n.ID), func() bool {
			return int(Figure(t, n.HTTP, "troupe_bus_routes")) >= len(c.All())-1
		})
		for p := range int32(probedPartitions) {
			poll.Until(t, fmt.Sprintf("a NATS client of node %d publishes to partition %d", n.ID, p), func() bool {
				return publishes(t, n, protocol.PartitionSubject("probed", p))
			})
		}
	}
}

// Each restart leaves more outdated addresses in the metadata log. With one seed, the other two nodes find each other through that one.
func TestClusterConvergesAfterAllAddressesChange(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Room(0), Direct())
	createProbedTopic(t, c)
	for _, seeds := range []int{3, 1} {
		c.KillAll()
		peers, routes := ports.Free(t, 3), ports.Free(t, 3)
		for i, n := range c.All() {
			n.Peer, n.spec.Peer, n.spec.Routes, n.spec.Seeds = peers[i], peers[i], routes[i], peers[:seeds]
		}
		early := c.Node(3) // its first request to the seeds fails
		if err := early.launch(); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the first node looks for the others", func() bool {
			_, shown := early.metrics(t)["troupe_partitions_hosted"]
			return shown
		})
		begun := time.Now()
		c.StartAll()
		c.awaitReady()
		checkConvergence(t, c)
		t.Logf("with %d seeds, the cluster converged after %s", seeds, time.Since(begun))
		awaitNATSPublishes(t, c)
	}
}

// nameServer resolves every name to 127.0.0.1, and takes longer for that than a dial between nodes may.
type nameServer struct {
	net.PacketConn
	failing atomic.Bool
}

func startNameServer(t *testing.T) *nameServer {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s := &nameServer{PacketConn: conn}
	go func() {
		for {
			query := make([]byte, 1500)
			_, from, err := s.ReadFrom(query)
			if err != nil {
				return
			}
			time.AfterFunc(2200*time.Millisecond, func() { s.WriteTo(s.respond(query), from) })
		}
	}()
	return s
}

// respond returns the response to a query with one question (RFC 1035, section 4.1).
func (s *nameServer) respond(query []byte) []byte {
	const headerSize, typeA, serverFailure = 12, 1, 2
	nameEnd := headerSize + bytes.IndexByte(query[headerSize:], 0) + 1
	var code, answers byte
	var record []byte
	switch {
	case s.failing.Load():
		code = serverFailure
	case query[nameEnd+1] == typeA:
		answers, record = 1, []byte{0xc0, headerSize, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1}
	}
	return slices.Concat(query[:2], []byte{0x81, 0x80 | code, 0, 1, 0, answers, 0, 0, 0, 0}, query[headerSize:nameEnd+4], record)
}

func TestClusterFormsWithSlowLookupsAndReconnectsWithoutAny(t *testing.T) {
	long.Test(t)
	t.Parallel()
	names, c := startNameServer(t), prepare(t, []Option{Room(0)})
	named := strings.NewReplacer("127.0.0.1", "nodes.test.").Replace
	for range 3 {
		n := c.unusedNode()
		n.spec.NameServer, n.spec.RoutesAdvertise = names.LocalAddr().String(), named(n.spec.RoutesAdvertise)
		for address, proxy := range maps.Clone(n.spec.Through) {
			n.spec.Through[address], n.spec.Through[named(address)] = named(proxy), named(proxy)
		}
	}
	c.StartAll()
	createProbedTopic(t, c)

	names.failing.Store(true)
	c.Drop(1, 2)
	c.Isolate(3)
	c.Drop(1, 3)
	c.Drop(2, 3)
	t.Logf("beside an isolated node, all partitions took a write after %s", checkProgress(t, c, c.Node(3)))
	c.Heal()
	checkConvergence(t, c)
	awaitNATSPublishes(t, c)
}

func TestBlockedRoutesAreBypassedUntilTheyOpen(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Room(0))
	createProbedTopic(t, c)
	awaitLogged := func(text string) {
		t.Helper()
		poll.Until(t, "node 1 logs for both other nodes: "+text, func() bool { return strings.Count(c.Node(1).Log(), text) >= 2 })
	}
	c.BlockRoutes()
	begun := time.Now()
	checkProgress(t, c)
	awaitNATSPublishes(t, c)
	t.Logf("NATS clients reached all partitions after %s", time.Since(begun))
	awaitLogged("so the route uses its peer listener")

	c.Cut(1, 2) // node 3 can't reach the route listener of node 2 either
	c.Drop(1, 2)
	awaitNATSPublishes(t, c)

	c.Heal()
	awaitLogged("responds again")
	checkConvergence(t, c)
	awaitNATSPublishes(t, c)
}
