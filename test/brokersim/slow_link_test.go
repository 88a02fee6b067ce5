//go:build synctests

package brokersim_test

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// slowConn carries 250 kB/s in each direction.
type slowConn struct {
	net.Conn
	carried *atomic.Int64
}

func (c slowConn) carry(n int, err error) (int, error) {
	c.carried.Add(int64(n))
	if n > 1000 { // handshakes hold locks, under which virtual time stands still
		time.Sleep(time.Duration(n) * time.Second / 250_000)
	}
	return n, err
}

func (c slowConn) Read(p []byte) (int, error) { return c.carry(c.Conn.Read(p[:min(len(p), 16<<10)])) }

func (c slowConn) Write(p []byte) (total int, err error) {
	for n := 0; total < len(p) && err == nil; total += n {
		n, err = c.carry(c.Conn.Write(p[total:min(len(p), total+16<<10)]))
	}
	return total, err
}

// queuedConn takes writes at once, as a tunnel with large buffers does.
type queuedConn struct {
	net.Conn
	written chan struct{} // closed when the last write has passed
}

func (c *queuedConn) Write(p []byte) (int, error) {
	data, before, done := bytes.Clone(p), c.written, make(chan struct{})
	c.written = done
	go func() {
		defer close(done)
		if before != nil {
			<-before
		}
		_, _ = c.Conn.Write(data)
	}()
	return len(p), nil
}

func TestMessagesCrossASlowLinkOnce(t *testing.T) {
	for _, protocol := range []string{"nats", "kafka"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := brokersim.New(t, brokersim.Seed(1), brokersim.Nodes(1))
				c.CreateTopic("orders", 6, 1)
				url, dial, carried := c.ServeNATS(), c.Dialer(), new(atomic.Int64)
				if protocol == "kafka" {
					url = "kafka://" + strings.Join(c.Brokers(), ",")
				}
				slowly := client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := dial(ctx, network, address)
					if protocol == "nats" { // its client writes under a lock
						return &queuedConn{Conn: slowConn{conn, carried}}, err
					}
					return slowConn{conn, carried}, err
				})
				err := c.During(func() error {
					app, err := client.Connect(t.Context(), url, slowly)
					if err != nil {
						return err
					}
					defer app.Close()
					return crossSlowLink(t, app, carried)
				})
				if err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func crossSlowLink(t *testing.T, app client.Client, carried *atomic.Int64) error {
	const messages, size = 54, 100_000
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	check := func(who string, got int) {
		if bytes := carried.Swap(0); got != messages || bytes > messages*size*11/10 {
			t.Errorf("%s: got %d messages in %d bytes, want %d in about %d", who, got, bytes, messages, messages*size)
		}
	}
	p := app.Publisher(client.PartitionBy(client.ByPartition))
	for i := range int32(messages) {
		p.PublishAsync(ctx, client.Message{Topic: "orders", Partition: i % 6, Value: make([]byte, size)})
	}
	if err := p.Flush(ctx); err != nil {
		return err
	}
	check("publisher", messages)
	for who, read := range map[string]func(context.Context) iter.Seq2[client.Message, error]{
		"consumer": app.Consumer("orders").Messages, "member": app.Group("billing", []string{"orders"}).Messages,
	} {
		got := 0
		for _, err := range read(ctx) {
			if err != nil {
				return fmt.Errorf("%s: %w", who, err)
			}
			got++
			if got == messages {
				break
			}
		}
		check(who, got)
	}
	return nil
}
