package publish

import (
	"maps"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

const (
	// maxUnpausedBytes is the backlog above which its principal's connections are paused, until half of that is left.
	maxUnpausedBytes = 4 << 20
	// maxBacklogBytes is the share of a principal that is alone. It has room for what is on its way when the pause begins.
	maxBacklogBytes = 32 << 20
	// pauseInterval is the interval at which a pause is repeated.
	pauseInterval = protocol.PauseLease / 6
)

// backlog counts a principal's batches that are being validated, and its later messages. Only the reading goroutine adds to it.
type backlog struct {
	api       *API
	publisher *produce.Publisher

	mu    sync.Mutex
	bytes budget.Reservation
	// paused has the inboxes of the accounts that were told to pause, and timer repeats that. Both are nil without a pause.
	paused map[string]bool
	timer  clock.Timer
}

// reserveBacklog counts a message towards its principal's backlog, and returns that. It returns nil if the message has nothing to wait
// for, or if its principal is unknown.
func (a *appender) reserveBacklog(p *parsedMessage, size int) (*backlog, error) {
	if p.inbox == nil {
		return nil, nil
	}
	api := a.api
	b := api.backlogs[string(p.principal)]
	if (b == nil || b.empty()) && !(p.batch && produce.ValidatesInBackground(p.message.Payload, a.config)) {
		return nil, nil
	}
	if b == nil {
		name := string(p.principal)
		b = &backlog{api: api, publisher: api.o.Broker.Queues().NewPublisher(name)}
		b.bytes = api.validating.For(b.publisher.Principal())
		api.backlogs[name] = b
	}
	if !b.add(size, p.inbox) {
		return nil, msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"publishing to partition %d of %s: the principal's messages that wait for validation have used up its share, at most %d MiB; "+
				"nothing was appended, try again later", a.id.Partition, a.topic, maxBacklogBytes>>20)
	}
	return b, nil
}

func (api *API) removeEmptyBacklogs() {
	maps.DeleteFunc(api.backlogs, func(_ string, b *backlog) bool { return b.empty() })
}

func (b *backlog) empty() bool { return b.bytes.Held() == 0 }

// add counts a message from the account with that inbox, and reports whether there was room for it.
func (b *backlog) add(size int, inbox []byte) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	added := b.bytes.TryGrow(size)
	if held := b.bytes.Held(); held > maxUnpausedBytes || !added && held > 0 {
		b.pause(inbox)
	}
	return added
}

func (b *backlog) remove(size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes.Correct(-size); b.paused == nil || b.bytes.Held() > maxUnpausedBytes/2 {
		return
	}
	b.timer.Stop()
	for inbox := range b.paused {
		b.tell(inbox, protocol.Resume)
	}
	b.paused, b.timer = nil, nil
}

// pause pauses an account, unless that was done. The caller holds mu.
func (b *backlog) pause(inbox []byte) {
	if b.paused[string(inbox)] {
		return
	}
	if b.paused == nil {
		b.paused, b.timer = map[string]bool{}, b.api.o.Clock.AfterFunc(pauseInterval, b.repeatPause)
	}
	b.paused[string(inbox)] = true
	b.api.stats.stalls.Add(1)
	b.tell(string(inbox), protocol.Pause)
}

func (b *backlog) repeatPause() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.paused == nil {
		return
	}
	for inbox := range b.paused {
		b.tell(inbox, protocol.Pause)
	}
	b.timer.Stop() // it is another one if a new pause began while this call waited for mu
	b.timer = b.api.o.Clock.AfterFunc(pauseInterval, b.repeatPause)
}

func (b *backlog) tell(inbox, signal string) {
	b.api.conn.Publish([]byte(inbox+"."+signal), nil, strconv.AppendInt(nil, int64(b.api.o.Node), 10))
}
