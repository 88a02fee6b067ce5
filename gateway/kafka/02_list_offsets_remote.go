package kafka

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	brokerfetch "github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// remoteSearchTimeout is how long ListOffsets waits for object storage by default, as Kafka's remote.list.offsets.request.timeout.ms.
const remoteSearchTimeout = 30 * time.Second

// offsetListing is a ListOffsets request whose searches may wait for object storage. Except for those of msg.Waiter, its methods run on
// the connection's goroutine.
type offsetListing struct {
	server   *Server
	call     *conn.Call
	req      *kmsg.ListOffsetsRequest
	resp     *kmsg.ListOffsetsResponse
	waiting  []*offsetLookup
	deadline clock.Timer
	answered atomic.Bool
}

// offsetLookup is one partition of the request.
type offsetLookup struct {
	topic     *metadata.Topic
	requested *kmsg.ListOffsetsRequestTopicPartition
	result    *kmsg.ListOffsetsResponseTopicPartition
	miss      *msg.Miss
	barrier   brokerfetch.SyncBarrier
}

// look fills in a partition's result, and reports whether that is final.
func (l *offsetListing) look(p *offsetLookup) bool {
	found, err := l.server.listOffset(l.call, l.req, p)
	p.miss = msg.MissOf(err)
	if p.miss.Loading() {
		err = kerr.RequestTimedOut
	}
	p.result.Timestamp, p.result.Offset, p.result.LeaderEpoch = found.Timestamp, found.Offset, found.Epoch
	p.result.ErrorCode = msg.Code(err)
	return !p.miss.Loading()
}

// proceed responds, or waits for the first search that is left. The others run meanwhile.
func (l *offsetListing) proceed() {
	if len(l.waiting) == 0 {
		l.respond()
		return
	}
	if l.deadline == nil {
		l.deadline = l.server.Clock.AfterFunc(l.timeout(), func() { l.call.Resume(l.respond) })
		l.call.Interrupt(l.respond)
	}
	l.waiting[0].miss.Notify(l)
}

// timeout returns how long the request may wait. As in Kafka, its own timeout may be longer than the default.
func (l *offsetListing) timeout() time.Duration {
	if l.req.Version >= 10 && l.req.TimeoutMillis > 0 {
		return requestTimeout(l.req.TimeoutMillis)
	}
	return remoteSearchTimeout
}

// Wake implements msg.Waiter.
func (l *offsetListing) Wake() {
	l.call.Resume(func() {
		if !l.Expired() {
			l.waiting = slices.DeleteFunc(l.waiting, l.look)
			l.proceed()
		}
	})
}

// Expired implements msg.Waiter.
func (l *offsetListing) Expired() bool { return l.answered.Load() }

func (l *offsetListing) respond() {
	if l.answered.Swap(true) {
		return
	}
	if l.deadline != nil {
		l.deadline.Stop()
	}
	for _, p := range l.waiting {
		l.look(p) // it may have finished before the first
	}
	for _, t := range l.resp.Topics {
		for _, p := range t.Partitions {
			l.call.Failed(p.ErrorCode)
		}
	}
	l.call.Reply(l.resp)
}

// tieredOffset returns the last offset in object storage, or with pending the next one, if there is such a record.
func tieredOffset(view msg.View, pending bool) msg.TimedOffset {
	s := view.State()
	if s.Tier == nil || !s.Tier.Remote.Exists() {
		return noOffset
	}
	uploaded := &s.Tier.Remote
	if !pending {
		return msg.TimedOffset{Offset: uploaded.End - 1, Timestamp: -1, Epoch: uploaded.EpochAt(uploaded.End - 1)}
	}
	if next := max(uploaded.End, s.LogStart); next < s.HighWatermark {
		return msg.TimedOffset{Offset: next, Timestamp: -1, Epoch: view.EpochAt(next)}
	}
	return noOffset
}
