package sdk

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// lateResponses holds back what a client receives while it is locked.
type lateResponses struct{ sync.RWMutex }

func (l *lateResponses) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	late := &lateConn{Conn: c}
	var into net.Conn
	late.received, into = net.Pipe()
	go func() {
		defer into.Close()
		for buffer := make([]byte, 4096); ; {
			n, err := c.Read(buffer)
			if err != nil {
				return
			}
			l.RLock()
			received := buffer[:n]
			l.RUnlock()
			into.Write(received)
		}
	}()
	return late, nil
}

// lateConn reads from a pipe, so that a deadline ends its wait.
type lateConn struct {
	net.Conn
	received net.Conn
}

func (c *lateConn) Read(p []byte) (int, error)        { return c.received.Read(p) }
func (c *lateConn) SetReadDeadline(t time.Time) error { return c.received.SetReadDeadline(t) }

func (c *lateConn) Close() error {
	c.received.Close()
	return c.Conn.Close()
}

// A write is cancelled while its response and that of another call are on their way.
func aCancelledWriteConcernsNoOtherCall(t *testing.T, w *world) {
	t.Parallel()
	w.subtests([]string{"PublishOnce", "PublishIf"}, func(w *world, name string) {
		poll.Until(w, "a round without a stall", func() bool { return w.cancelBesideAnother(name) })
	})
}

// cancelBesideAnother returns false if the machine stalled for so long that the client may have looked up its route, or sent again.
func (w *world) cancelBesideAnother(call string) bool {
	var wire lateResponses
	c, observer := w.connect(client.WithDialer(wire.dial)), w.connect()
	conditional, plain := w.conditionalTopic(observer, 1, "key"), w.topic(observer, 1)
	write := func(ctx context.Context, key string) (err error) {
		if call == "PublishIf" {
			_, err = client.PublishIf(ctx, c, client.KeyOffsetIs(client.Absent), message(conditional, key+"=x"))
		} else {
			_, _, err = client.PublishOnce(ctx, c, key, message(plain, "x"))
		}
		return err
	}
	round, end := context.WithTimeout(w.ctx(), 2*time.Second)
	defer end()
	awaitStored := func(n int64) {
		poll.Until(w, "it is stored", func() bool { return round.Err() != nil || w.end(observer, conditional)+w.end(observer, plain) == n })
	}
	w.must(write(w.ctx(), "first"))
	_, _, err := client.PublishOnce(w.ctx(), c, "second", message(plain, "x"))
	w.must(err)

	wire.Lock()
	resume := sync.OnceFunc(wire.Unlock)
	defer resume()
	cancelled := w.start(func(ctx context.Context) error { return write(ctx, "cancelled") })
	awaitStored(3)
	var duplicate bool
	other := w.start(func(ctx context.Context) (err error) {
		_, duplicate, err = client.PublishOnce(ctx, c, "other", message(plain, "x"))
		return err
	})
	awaitStored(4)
	err = cancelled.stop()
	resume()
	w.must(other.wait())
	if round.Err() != nil {
		return false
	}
	if !w.is("memory") { // where no call waits
		w.failsWith("the cancelled call", err, context.Canceled)
	}
	same(w.T, "whether the other call's new id is a duplicate", duplicate, false)
	return true
}

// If the other call were sent again, it would find that its own topic exists.
func aCancelledTopicChangeConcernsNoOtherCall(t *testing.T, w *world) {
	t.Parallel()
	poll.Until(w, "a round without a stall", func() bool {
		var wire lateResponses
		c, observer := w.connect(client.WithDialer(wire.dial)), w.connect()
		prefix := w.topic(c, 1)
		round, end := context.WithTimeout(w.ctx(), 2*time.Second)
		defer end()
		create := func(name string) func(context.Context) error {
			return func(ctx context.Context) error {
				return c.Admin().CreateTopic(ctx, name, client.TopicConfig{Partitions: 1})
			}
		}
		awaitCreated := func(name string) {
			poll.Until(w, "it is created", func() bool {
				_, err := observer.Admin().Topic(round, name)
				return err == nil || round.Err() != nil
			})
		}
		wire.Lock()
		resume := sync.OnceFunc(wire.Unlock)
		defer resume()
		cancelled := w.start(create(prefix + "-cancelled"))
		awaitCreated(prefix + "-cancelled")
		other := w.start(create(prefix + "-other"))
		awaitCreated(prefix + "-other")
		cancelledErr := cancelled.stop()
		resume()
		otherErr := other.wait()
		if round.Err() != nil {
			return false
		}
		if !w.is("memory") { // where no call waits
			w.failsWith("the cancelled call", cancelledErr, context.Canceled)
		}
		w.failsWith("the other call", otherErr, nil)
		return true
	})
}
