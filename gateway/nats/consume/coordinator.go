package consume

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

const (
	// coordinatorRetryDelay is the retry interval while a coordinator moves or loads, coordinatorTimeout the time limit
	// for retries.
	coordinatorRetryDelay = 100 * time.Millisecond
	coordinatorTimeout    = 10 * time.Second
	// heartbeatRetryDelay is how long to wait for the answer to a heartbeat before it is sent again,
	// maxHeartbeatAttempts the maximum number of attempts.
	heartbeatRetryDelay  = time.Second
	maxHeartbeatAttempts = 5
	// leaveTimeout is how long a client that leaves waits for the coordinator's confirmation.
	leaveTimeout = 2 * time.Second
	// requestOverhead is roughly the memory for a request that waits for a coordinator, without its offsets. offsetOverhead is that
	// for one offset, and rejectedOverhead for one with an error.
	requestOverhead  = 1 << 10
	offsetOverhead   = 128
	rejectedOverhead = 512
)

// groupRequest is a request to a group's coordinator.
type groupRequest interface {
	msg.Request
	Slot() *msg.Completion
}

// coordinate sends a request to a group's coordinator, on whichever node it is. done is called once, on any goroutine.
func (c *Consumers) coordinate(group string, q groupRequest, done func(error)) {
	topic, ok := c.o.Image().Topic(msg.OffsetsTopic)
	if !ok {
		c.coordinateWithoutTopic(group, q, done)
		return
	}
	number := msg.GroupPartition(group, len(topic.Partitions))
	led, _ := c.o.Directory.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: number})
	if led.Leader == msg.NoNode {
		done(msg.Errorf(kerr.CoordinatorNotAvailable, "the coordinator of group %s is being elected: try again", group))
		return
	}
	q.Slot().Done = done
	if err := c.o.System.At(led.Leader, msg.GroupCoordinator(number)).Post(q); err != nil {
		q.Refuse(coordinatorError(group, err))
	}
}

// heartbeat sends a member's heartbeat, and repeats it until one attempt is answered. Otherwise a lost heartbeat would
// only be noticed when its request expires, and the coordinator might have removed the member by then. done is called
// once, with the first answer. accepted is called for each attempt that the coordinator accepted, possibly much later.
func (c *Consumers) heartbeat(group string, q *msg.HeartbeatConsumer, accepted func(), done func(*msg.HeartbeatConsumer, error)) {
	var answered atomic.Bool
	var send func(remaining int)
	send = func(remaining int) {
		own := *q
		var late clock.Timer
		if remaining > 0 {
			late = c.o.Clock.AfterFunc(heartbeatRetryDelay, func() {
				if !answered.Load() {
					send(remaining - 1)
				}
			})
		}
		c.coordinate(group, &own, func(err error) {
			if late != nil {
				late.Stop()
			}
			if !answered.Swap(true) {
				done(&own, err)
			}
			if err == nil {
				accepted()
			}
		})
	}
	send(maxHeartbeatAttempts - 1)
}

// leave removes a member from its group, and retries while the coordinator moves. done is called once: when the
// coordinator has answered, or after leaveTimeout.
func (c *Consumers) leave(group string, q *msg.HeartbeatConsumer, done func()) {
	var once sync.Once
	long := c.o.Clock.AfterFunc(leaveTimeout, func() { once.Do(done) })
	late := c.o.Clock.Now().Add(coordinatorTimeout)
	var try func()
	try = func() {
		c.heartbeat(group, q, func() {}, func(_ *msg.HeartbeatConsumer, err error) {
			if coordinatorMoving(err) && c.o.Clock.Now().Before(late) {
				c.o.Clock.AfterFunc(coordinatorRetryDelay, try)
				return
			}
			long.Stop()
			once.Do(done)
		})
	}
	try()
}

// coordinatorError replaces a mailbox error by one with a code that tells the client how to react.
func coordinatorError(group string, err error) error {
	switch {
	case errors.Is(err, msg.ErrMailboxFull):
		return msg.Errorf(kerr.CoordinatorLoadInProgress, "the coordinator of group %s has too much to do: try again", group)
	case errors.Is(err, msg.ErrStopped):
		return msg.Errorf(kerr.NotCoordinator, "the coordinator of group %s moves: try again", group)
	}
	return err
}

// coordinateWithoutTopic handles a request when __consumer_offsets does not exist yet, so that there are no groups. For
// a request that can create a group, it creates the topic first.
func (c *Consumers) coordinateWithoutTopic(group string, q groupRequest, done func(error)) {
	switch q := q.(type) {
	case *msg.CommitOffsets:
	case *msg.HeartbeatConsumer:
		if q.Epoch < 0 {
			done(msg.Errorf(kerr.GroupIDNotFound, "there is no group %s: no client has ever joined one", group))
			return
		}
	default:
		done(msg.Errorf(kerr.GroupIDNotFound, "there is no group %s: no client has ever joined one", group))
		return
	}
	c.o.OffsetsTopic(func(_ *metadata.Topic, err error) {
		if err != nil {
			done(err)
			return
		}
		c.coordinate(group, q, done)
	})
}

// coordinateWithRetry is coordinate for idempotent requests: while the coordinator moves, it retries with a new request
// from build. It counts towards maxRetryingBytes, as do the kept bytes that done refers to.
func coordinateWithRetry[Q groupRequest](c *Consumers, from *Caller, group string, kept int, build func() Q, done func(Q, error)) {
	late := c.o.Clock.Now().Add(coordinatorTimeout)
	q := build()
	waits := c.retrying.For(from.principal())
	if !waits.TryGrow(sizeOfRequest(q) + kept) {
		done(q, errRetrying(group, from))
		return
	}
	var try func(Q)
	try = func(q Q) {
		c.coordinate(group, q, func(err error) {
			if coordinatorMoving(err) && c.o.Clock.Now().Before(late) {
				c.o.Clock.AfterFunc(coordinatorRetryDelay, func() { try(build()) })
				return
			}
			waits.Release()
			done(q, err)
		})
	}
	try(q)
}

func errRetrying(group string, from *Caller) error {
	return msg.Errorf(kerr.ThrottlingQuotaExceeded,
		"group %s: %s has used its share of the requests that wait for coordinators, at most %d MiB; nothing was done, try again", group,
		from.principal(), maxRetryingBytes>>20)
}

// sizeOfRequest is roughly the memory that a waiting request takes, in bytes.
func sizeOfRequest(q groupRequest) int {
	size := requestOverhead + q.Bytes()
	if c, is := q.(*msg.CommitOffsets); is {
		size += offsetOverhead * len(c.Offsets)
	}
	return size
}

// coordinatorMoving reports whether err means that the coordinator is unavailable but may soon be back.
func coordinatorMoving(err error) bool {
	for _, k := range []*kerr.Error{
		kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotLeaderForPartition, kerr.RequestTimedOut,
	} {
		if errors.Is(err, k) {
			return true
		}
	}
	return false
}
