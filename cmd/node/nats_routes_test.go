package node

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// Node 1 has the NATS client. Nodes 2 and 3 serve only Kafka clients, and lead partitions 0 and 1. Node 3 has no routes.
func TestNATSClientsReachEveryLeaderThatHasRoutes(t *testing.T) {
	o := withPeers(options(t, t.TempDir()))
	o.NATS, o.Routes = "127.0.0.1:0", "127.0.0.1:0"
	o.Log = zerolog.Nop() // a NATS server may log about a closing route after the test has ended
	first := start(t, o)
	for i, routes := range []string{"127.0.0.1:0", ""} {
		o = withPeers(options(t, t.TempDir()), first.PeerAddr())
		o.ID, o.HTTP, o.Routes, o.Log = msg.NodeID(i+2), "", routes, zerolog.Nop()
		start(t, o)
	}
	created := make(chan error, 1)
	admin.Decide(first.gateways.admin.Load(), time.Minute, func() *msg.CreateTopics {
		return &msg.CreateTopics{Topics: []*msg.NewTopic{
			{Name: "t", Partitions: -1, ReplicationFactor: -1, Assignment: [][]msg.NodeID{{2}, {3}}},
		}}
	}, func(_ *msg.CreateTopics, err error) { created <- err })
	if err := <-created; err != nil {
		t.Fatal(err)
	}
	c, err := nats.Connect(first.NATSAddr(), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const remedy = "restart node 3 with --nats-routes"
	for _, q := range []struct{ subject, body, response, failure string }{
		{subject: "troupe.t.p0", body: "apples", response: `"offset":0,`},
		{subject: "troupe.fetch.t.p0", body: `{"offset":0}`, response: "apples"},
		{subject: "troupe.t.p1", body: "pears", failure: remedy},
		{subject: "troupe.fetch.t.p1", body: `{"offset":0}`, failure: remedy},
	} {
		awaitReason(t, q.subject, func() error { // a response is lost while the route is being set up
			m, err := c.RequestMsg(&nats.Msg{Subject: q.subject, Header: nats.Header{msg.MessageIDHeader: {"a"}}, Data: []byte(q.body)},
				10*time.Second)
			if err == nil && (m.Header.Get(protocol.ErrorName) != "" || !strings.Contains(string(m.Data), q.response)) {
				return errors.New(string(m.Data))
			}
			return err
		}, q.failure)
	}
}

// logWatch reports whether a line of the log has had a text.
type logWatch struct {
	text string
	seen atomic.Bool
}

func (w *logWatch) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.text) {
		w.seen.Store(true)
	}
	return len(line), nil
}

func TestStartingNodeAdmitsNATSClientsAfterItsRoutesWork(t *testing.T) {
	o := withPeers(options(t, t.TempDir()))
	o.NATS, o.Routes, o.Log = "127.0.0.1:0", "127.0.0.1:0", zerolog.Nop()
	first := start(t, o)
	created := make(chan error, 1)
	admin.Decide(first.gateways.admin.Load(), time.Minute, func() *msg.CreateTopics {
		return &msg.CreateTopics{Topics: []*msg.NewTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}}
	}, func(_ *msg.CreateTopics, err error) { created <- err })
	if err := <-created; err != nil {
		t.Fatal(err)
	}
	gaveUp := &logWatch{text: "before all routes work"}
	o = withPeers(options(t, t.TempDir()), first.PeerAddr())
	o.ID, o.NATS, o.Routes, o.Log = 2, "127.0.0.1:0", "127.0.0.1:0", zerolog.New(gaveUp)
	if got := start(t, o).network.bus.Stats().Routes; got == 0 && !gaveUp.seen.Load() {
		t.Error("got a node that serves NATS clients without a route, want it to wait for one")
	}
}
