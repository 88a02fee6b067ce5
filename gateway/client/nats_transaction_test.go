package client

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

func TestProducerDoesNotFenceItselfWhileANodeCreatesTheCoordinators(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t, 1)
	var requests atomic.Int32
	n.subscribe(t, protocol.AdminSubject(protocol.InitTransactions), func(m *nats.Msg) {
		if requests.Add(1) == 1 {
			time.AfterFunc(attemptTimeout+time.Second, func() { respond(m, model.Producer{ID: 1}) })
			return
		}
		respond(m, model.Producer{ID: 1, Epoch: 1})
	})
	n.subscribe(t, protocol.AdminSubject(protocol.EndTransaction), func(m *nats.Msg) { respond(m, model.Producer{ID: 1, Epoch: 2}) })
	if err := n.nc.FlushTimeout(time.Minute); err != nil {
		t.Fatal(err)
	}
	c, err := Connect(t.Context(), n.url, WithTimeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	if _, err := NewTransactionalPublisher(c, "id").Begin(t.Context()); err != nil || requests.Load() != 1 {
		t.Errorf("got %v after %d requests, want a transaction after 1", err, requests.Load())
	}
}
