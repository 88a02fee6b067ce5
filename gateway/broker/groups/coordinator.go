package groups

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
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

// heartbeat sends a member's heartbeat, and repeats it until one attempt is answered. Otherwise a lost heartbeat would
// only be noticed when its request expires, and the coordinator might have removed the member by then. done is called
// once, with the first answer. accepted is called for each attempt that the coordinator accepted, possibly much later.
//
// An attempt says that the member owns nothing of what an earlier attempt has assigned, so the coordinator may give that to another
// member. Therefore only the latest attempt can assign partitions. A join is never repeated, since no epoch fences one that comes late.
func (g *Groups) heartbeat(group string, q *msg.HeartbeatConsumer, accepted func(), done func(*msg.HeartbeatConsumer, error)) {
	var mu sync.Mutex // guards answered and repeated
	answered := false
	var send func(remaining int)
	send = func(remaining int) {
		own := *q
		var late clock.Timer
		repeated := false
		if remaining > 0 && q.Epoch != 0 {
			late = g.o.Clock.AfterFunc(heartbeatRetryDelay, func() {
				mu.Lock()
				repeated = !answered
				mu.Unlock()
				if repeated {
					send(remaining - 1)
				}
			})
		}
		g.o.Coordinate(group, &own, func(err error) {
			if late != nil {
				late.Stop()
			}
			mu.Lock()
			outdated := repeated && err == nil && assignsMore(&own)
			counts := !outdated && !answered
			answered = answered || counts
			mu.Unlock()
			if counts {
				done(&own, err)
			}
			if err == nil {
				accepted()
			}
		})
	}
	send(maxHeartbeatAttempts - 1)
}

// assignsMore reports whether the response to a heartbeat has a partition that the request does not own.
func assignsMore(q *msg.HeartbeatConsumer) bool {
	owned := map[msg.TopicPartition]bool{}
	for _, t := range q.Owned {
		for _, p := range t.Partitions {
			owned[msg.TopicPartition{Topic: t.Topic, Partition: p}] = true
		}
	}
	return q.Assignment != nil && slices.ContainsFunc(*q.Assignment, func(t msg.AssignedTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p int32) bool { return !owned[msg.TopicPartition{Topic: t.Topic, Partition: p}] })
	})
}

// leave removes a member from its group, and retries while the coordinator moves. done is called once: when the
// coordinator has answered, or after leaveTimeout.
func (g *Groups) leave(group string, q *msg.HeartbeatConsumer, done func()) {
	var once sync.Once
	long := g.o.Clock.AfterFunc(leaveTimeout, func() { once.Do(done) })
	late := g.o.Clock.Now().Add(coordinatorTimeout)
	var try func()
	try = func() {
		g.heartbeat(group, q, func() {}, func(_ *msg.HeartbeatConsumer, err error) {
			if coordinatorMoving(err) && g.o.Clock.Now().Before(late) {
				g.o.Clock.AfterFunc(coordinatorRetryDelay, try)
				return
			}
			long.Stop()
			once.Do(done)
		})
	}
	try()
}

// coordinateWithRetry is Options.Coordinate for idempotent requests: while the coordinator moves, it retries with a new
// request from build. It counts towards maxRetryingBytes, as do the kept bytes that done refers to.
func coordinateWithRetry[Q route.Request](g *Groups, from *Caller, group string, kept int, build func() Q, done func(Q, error)) {
	late := g.o.Clock.Now().Add(coordinatorTimeout)
	q := build()
	waits := g.retrying.For(from.principal())
	if !waits.TryGrow(sizeOfRequest(q) + kept) {
		done(q, errRetrying(group, from))
		return
	}
	var try func(Q)
	try = func(q Q) {
		g.o.Coordinate(group, q, func(err error) {
			if coordinatorMoving(err) && g.o.Clock.Now().Before(late) {
				g.o.Clock.AfterFunc(coordinatorRetryDelay, func() { try(build()) })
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
func sizeOfRequest(q route.Request) int {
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
