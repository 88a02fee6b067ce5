package sdk

import (
	"context"
	"errors"
	"io"
	"net"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// closedConn is a connection to a proxy whose node does not respond: it takes a request, and ends.
type closedConn struct{ net.Conn }

func (closedConn) Write(p []byte) (int, error) { return len(p), nil }
func (closedConn) Read([]byte) (int, error)    { return 0, io.EOF }

// proxyUntil dials like a proxy whose node fails when up ends.
func proxyUntil(up context.Context) client.Option {
	return client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if up.Err() != nil {
			c, _ := net.Pipe()
			return closedConn{c}, nil
		}
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			context.AfterFunc(up, func() { c.Close() })
		}
		return c, err
	})
}

func errorsOfAnOutageNameNoOtherCause(t *testing.T, w *world) {
	if w.is("memory") {
		t.Skip("it has no outages")
	}
	t.Parallel()
	up, fail := context.WithCancel(w.ctx())
	defer fail()
	c := w.connect(proxyUntil(up), quiet)
	topic := w.conditionalTopic(c, 1, "key")
	m := message(topic, "k=v")
	w.wantAppended(c, client.EndOffsetIs(0), 0, m)
	p := c.Publisher(client.DeliveryTimeout(time.Second))
	poll.Until(w, "the publisher knows the topic", func() bool {
		_, err := p.Publish(w.ctx(), m)
		return err == nil
	})
	fail()
	poll.Until(w, "the outage begins", func() bool {
		ctx, cancel := context.WithTimeout(w.ctx(), 100*time.Millisecond)
		defer cancel()
		_, err := c.Admin().Topics(ctx)
		return err != nil
	})
	otherCause := regexp.MustCompile(`TLS|SASL|buffer|canceled`)
	var all sync.WaitGroup
	for name, call := range map[string]func(context.Context) (any, error){
		"Connect":     func(ctx context.Context) (any, error) { return w.dial(ctx, proxyUntil(up), quiet) },
		"DeleteTopic": func(ctx context.Context) (any, error) { return nil, c.Admin().DeleteTopic(ctx, topic+".missing") },
		"Offsets":     func(ctx context.Context) (any, error) { return c.Admin().Offsets(ctx, topic, client.Latest()) },
		"PublishIf":   func(ctx context.Context) (any, error) { return client.PublishIf(ctx, c, client.EndOffsetIs(0), m) },
		"Publish": func(context.Context) (any, error) {
			return p.Publish(w.ctx(), m)
		},
	} {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(w.ctx(), time.Second)
			defer cancel()
			_, err := call(ctx)
			if err == nil || errors.Is(err, client.ErrTLS) || otherCause.MatchString(err.Error()) {
				t.Errorf("%s: got %v, want an error about the connection or a timeout", name, err)
			}
		})
	}
	all.Wait()
}

func theDeliveryTimeoutEndsAFirstPublishInAnOutage(t *testing.T, w *world) {
	if w.is("memory") {
		t.Skip("it has no outages")
	}
	t.Parallel()
	var wire deafDialer
	c := w.connect(client.WithDialer(wire.dial), client.WithTimeout(time.Hour), quiet)
	m, p := message(w.topic(c, 1), "a"), c.Publisher(client.DeliveryTimeout(100*time.Millisecond))
	wire.lost.Store(true)
	defer wire.lost.Store(false)
	ctx, cancel := context.WithCancel(w.ctx())
	_, err := p.Publish(ctx, m)
	w.failsWith("the first message", err, client.ErrTimedOut)
	cancel()
	_ = p.Close(ctx) // it gives the message up
}
