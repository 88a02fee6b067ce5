package bus

import (
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"
)

const (
	// prefix begins every subject of the bus.
	prefix = "troupe."
	// pendingMessages and pendingBytes bound the queue of one subscription. Messages beyond it are dropped and counted.
	pendingMessages = 8192
	pendingBytes    = 8 << 20
)

var errClosed = errors.New("the bus is closed")

// Subscribe calls f for each message whose subject matches, one at a time, on a goroutine of the subscription. f owns
// data. While f blocks, messages are queued up to a bound and dropped beyond it. f must not call Close.
func (b *Bus) Subscribe(subject string, f func(subject string, data []byte)) error {
	if !strings.HasPrefix(subject, prefix) {
		return fmt.Errorf("subscribing to %q: subjects of the bus begin with %q", subject, prefix)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return fmt.Errorf("subscribing to %s: %w", subject, errClosed)
	}
	s, err := b.conn.Subscribe(subject, func(m *nats.Msg) { f(m.Subject, m.Data) })
	if err != nil {
		return fmt.Errorf("subscribing to %s: %w", subject, err)
	}
	b.subscribers.Add(1)
	s.SetClosedHandler(func(string) { b.subscribers.Done() })
	if err := s.SetPendingLimits(pendingMessages, pendingBytes); err != nil {
		return fmt.Errorf("subscribing to %s: bounding what waits: %w", subject, err)
	}
	b.subscriptions = append(b.subscriptions, s)
	return nil
}

// Publish sends data to all subscribers of subject on all nodes, including this one, without waiting for them. An error
// means that nothing was sent.
func (b *Bus) Publish(subject string, data []byte) error {
	if !strings.HasPrefix(subject, prefix) {
		return fmt.Errorf("publishing on %q: subjects of the bus begin with %q", subject, prefix)
	}
	if err := b.conn.Publish(subject, data); err != nil {
		return fmt.Errorf("publishing %d bytes on %s: %w", len(data), subject, err)
	}
	return nil
}

// logAsyncError logs asynchronous errors of the node's own connection, mostly that a subscriber was too slow.
func (b *Bus) logAsyncError(_ *nats.Conn, s *nats.Subscription, err error) {
	event := b.limited.Warn("bus: messages are lost", "", err.Error()).Err(err)
	if s != nil {
		event.Str("subject", s.Subject)
	}
	event.Send()
}
