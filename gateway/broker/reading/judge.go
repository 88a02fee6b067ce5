package reading

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/quota"
)

// A request repeats a failed fetch up to Retries times, RetryDelay apart. That outlasts a failover, and still reports a partition that is
// offline.
const Retries, RetryDelay = 30, 100 * time.Millisecond

// Action is what a reader does after a fetch.
type Action int8

const (
	Proceed Action = iota // the fetch has succeeded
	Retry                 // there are records, which the client may not have yet
	Wait                  // the partition is unavailable: try again, and tell the client if that lasts
	Reset                 // the log does not have the offset
	End                   // the same fetch would fail again
)

// Judge returns what the error of a fetch means, and how long to pause before the same fetch is repeated.
func Judge(err error) (Action, time.Duration) {
	if err == nil {
		return Proceed, 0
	}
	if t, is := errors.AsType[*quota.Throttled](err); is {
		return Retry, min(t.Pause, time.Second) // the quota may be raised meanwhile
	}
	switch e := model.ErrorOf(err); {
	case e.Code == kerr.OffsetOutOfRange.Code:
		return Reset, RetryDelay
	case !e.Retriable, e.Code == kerr.UnknownTopicOrPartition.Code, e.Code == kerr.UnknownTopicID.Code:
		return End, RetryDelay // Kafka retries a missing topic for clients with stale metadata, but a reader has the node's own
	}
	return Wait, RetryDelay
}
