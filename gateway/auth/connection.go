package auth

import (
	"context"
	"errors"
)

// Connection tells whether a client still waits for its responses. The change of one that does not is not retried.
type Connection interface{ HungUp() bool }

// During returns the Connection of a client that waits until ctx is cancelled, as that of an HTTP request does. A deadline is no hangup.
func During(ctx context.Context) Connection { return &requestContext{ctx} }

type requestContext struct{ ctx context.Context }

func (r *requestContext) HungUp() bool { return errors.Is(r.ctx.Err(), context.Canceled) }

// WithConnection returns a copy of the client with another Connection.
func (c *Client) WithConnection(connection Connection) *Client {
	other := *c
	other.Connection = connection
	return &other
}
