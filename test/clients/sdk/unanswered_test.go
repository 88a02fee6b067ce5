package sdk

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/deaf"
	"github.com/troupe/troupe/test/poll"
)

// deafDialer dials connections that drop everything they receive while lost is set. What the client sends still arrives.
type deafDialer struct{ lost atomic.Bool }

func (d *deafDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := (&net.Dialer{}).DialContext(ctx, network, address)
	return deaf.Conn{Conn: c, Lost: &d.lost}, err
}

// If the acknowledgement of a message is lost, publishing it fails after the delivery timeout, with an error that says
// it may have been appended. Later messages succeed when answers arrive again.
func TestUnansweredPublishFailsAfterItsTimeout(t *testing.T) {
	t.Parallel()
	overEachProtocol(t, func(t *testing.T, w *world, on *cluster.Cluster) {
		wire := &deafDialer{}
		c, reader := w.connect(client.WithDialer(wire.dial)), w.connect()
		for name, acks := range map[string]client.Acks{"all": client.AcksAll, "leader": client.AcksLeader} {
			var topic string
			p := c.Publisher(client.DeliveryTimeout(time.Second), client.WithAcks(acks))
			// On a stalled machine, messages also time out while answers arrive.
			acknowledged := func(value string) bool {
				_, err := p.Publish(w.ctx(), message(topic, value))
				if err != nil && !errors.Is(err, client.ErrTimedOut) {
					t.Fatalf("acks %s: publishing %q: %v", name, value, err)
				}
				return err == nil
			}
			poll.Until(w, "the first message of a topic is acknowledged", func() bool {
				topic = w.topic(reader, 1)
				return acknowledged("answered")
			})
			wire.lost.Store(true)
			_, err := p.Publish(w.ctx(), message(topic, "lost"))
			wire.lost.Store(false)
			var failed *client.Error
			if !errors.As(err, &failed) || !errors.Is(err, client.ErrTimedOut) || !failed.Unknown {
				t.Errorf("acks %s: a message that was stored, without an answer: got %v, want ErrTimedOut that is Unknown", name, err)
			}
			poll.Until(w, "the message is stored", func() bool { return len(w.read(reader, topic)) > 1 })
			same(t, "log with acks "+name, w.read(reader, topic), []string{"0/0 =answered", "0/1 =lost"})
			poll.Until(w, "a message is acknowledged when answers come again", func() bool { return acknowledged("after") })
		}
	})
}

// A member can leave its group even if no node responds. TestUnansweredMemberLeavesInTime in test/sim bounds how long that takes.
func TestUnansweredMemberCanLeave(t *testing.T) {
	t.Parallel()
	overEachProtocol(t, func(t *testing.T, w *world, _ *cluster.Cluster) {
		wire := &deafDialer{}
		var c client.Client
		poll.Until(w, "the client connects within its timeout", func() bool {
			var err error
			c, err = w.dial(w.ctx(), client.WithDialer(wire.dial), client.WithTimeout(time.Second))
			return err == nil
		})
		defer c.Close()
		patient := w.connect()
		topic := w.topic(patient, 1)
		w.publish(patient, topic, "a")
		ctx, leave := context.WithCancel(w.ctx())
		defer leave()
		left := make(chan error, 1)
		go func() {
			var err error
			for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) { // on a slow machine, joining may time out, too
				err = c.Group("deaf", []string{topic}).Run(ctx, func(context.Context, client.Message) error {
					wire.lost.Store(true)
					leave()
					return nil
				})
			}
			left <- err
		}()
		if <-ctx.Done(); !wire.lost.Load() {
			t.Fatalf("the member got no message within %v: %v", patience, <-left)
		}
		select {
		case <-left:
		case <-time.After(patience):
			t.Errorf("the member has not left after %v, want about its client's timeout of 1s", patience)
		}
		if _, err := c.Admin().Topics(w.ctx()); !errors.Is(err, client.ErrTimedOut) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("listing topics: got %v, want an error that is ErrTimedOut and context.DeadlineExceeded", err)
		}
		c.Publisher().PublishAsync(w.ctx(), message(topic, "b"))
		if err := c.Close(); err != nil && strings.Contains(err.Error(), "loops") {
			t.Errorf("closing a client that only publishes: got %v, want nothing said of loops", err)
		}
	})
}
