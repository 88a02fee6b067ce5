package consume

import (
	"context"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// dispatched is a message to the dispatcher. It is called when the requests before it are passed on or rejected.
type dispatched func()

func (dispatched) Bytes() int     { return 0 }
func (f dispatched) Refuse(error) { f() }

// Flush calls done when the requests that the server has passed on are with their readers, sessions and share groups, and the responses
// so far have reached the server.
func (c *Consumers) Flush(done func()) {
	c.conn.Flush(func() {
		if c.dispatcher.Post(dispatched(done)) != nil {
			done()
		}
	})
}

// Busy reports whether a worker waits for the response to an acknowledgement, or to its leaving.
func (c *Consumers) Busy() bool { return c.saving.Load() > 0 }

// EndReads stops all actors, and waits for them until ctx ends. Fetches that wait get a retriable error, as do all later ones. Tails
// continue for the subscribers of other nodes until CloseTails.
func (c *Consumers) EndReads(ctx context.Context) {
	c.mu.Lock()
	c.closed = true
	if c.checkTimer != nil {
		c.checkTimer.Stop()
	}
	all := []actors.Ref{c.dispatcher}
	for _, r := range c.readers {
		all = append(all, r.ref)
	}
	for _, r := range c.rackReaders {
		all = append(all, r.ref)
	}
	for _, f := range c.feeds {
		all = append(all, f.ref)
	}
	c.mu.Unlock()
	stopped := make(chan struct{}, len(all))
	for _, ref := range all {
		c.o.System.Stop(ref, func() { stopped <- struct{}{} })
	}
	for range all {
		select {
		case <-stopped:
		case <-ctx.Done():
		}
	}
	if ctx.Err() == nil { // otherwise a reader may still run
		c.resumeTails()
	}
}

// Withdraw has the contract of led.Subjects.Withdraw.
func (c *Consumers) Withdraw() { c.led.Withdraw() }

// Close calls EndReads, and closes the connections for clients. Call it after Broker.CloseGroups, whose last responses need that.
func (c *Consumers) Close(ctx context.Context) {
	c.EndReads(ctx)
	closeFlushed(ctx, c.conn)
	c.local.Close()
}

// closeFlushed closes a connection when the server has its messages, or ctx ends. Clients of other nodes stay connected, and wait for them.
func closeFlushed(ctx context.Context, conn *wire.Conn) {
	flushed := make(chan struct{})
	conn.Flush(func() { close(flushed) })
	select {
	case <-flushed:
	case <-ctx.Done():
	}
	conn.Close()
}
