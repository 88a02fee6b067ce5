package client

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// To cancel a request, franz-go closes its connection. The other calls on it then send again, and take their own messages for duplicates,
// or find that their own topics exist. So a call that shares a connection with such calls returns when its context ends, but its request
// continues for a while.

// produceDetached lets the request continue until the attempt's own deadline.
func produceDetached(ctx context.Context, leader *kgo.Broker, q *kmsg.ProduceRequest) (*kmsg.ProduceResponse, error) {
	return awaitRequest(ctx, func() (*kmsg.ProduceResponse, error) {
		detached, cancel := context.WithDeadline(context.WithoutCancel(ctx), attemptDeadline(ctx))
		defer cancel()
		return q.RequestWith(detached, leader)
	})
}

// changeDetached is for the changes of topics, which have a connection to themselves. The request outlasts ctx only by attemptTimeout,
// so that franz-go does not retry a change long after its caller has given up.
func changeDetached[T any](ctx context.Context, request func(context.Context) (T, error)) (T, error) {
	return awaitRequest(ctx, func() (T, error) {
		detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		defer context.AfterFunc(ctx, func() { time.AfterFunc(attemptTimeout, cancel) })()
		return request(detached)
	})
}

// awaitRequest calls request on another goroutine, and waits for it until ctx ends.
func awaitRequest[T any](ctx context.Context, request func() (T, error)) (none T, _ error) {
	if err := ctx.Err(); err != nil {
		return none, err
	}
	var response T
	done := make(chan error, 1)
	go func() {
		var err error
		response, err = request()
		done <- err
	}()
	select {
	case err := <-done:
		return response, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
