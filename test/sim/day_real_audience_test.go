package sim_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// The audience is the part of a crowd that follows the archive live at one node, with tails and event streams, while it gets a burst.
const (
	audienceConnections, tailsPerConnection, audienceStreams = 10, 30, 100
	burstRecords, burstRecordBytes                           = 200, kilobyte
)

// listener is a tail or an event stream. From its first record on, it is owed all others until it is told of its end.
type listener struct {
	name string

	mu sync.Mutex
	// next is 0 before the first record.
	next     int64
	hasEnded bool
	gap      error
}

func (l *listener) receive(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.next != 0 && offset != l.next && l.gap == nil {
		l.gap = fmt.Errorf("%s: got offset %d, want %d", l.name, offset, l.next)
	}
	l.next = offset + 1
}

func (l *listener) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hasEnded = true
}

// check returns an error unless the listener has got to an offset without a gap, or has ended.
func (l *listener) check(end int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gap == nil && !l.hasEnded && l.next < end {
		return fmt.Errorf("%s is connected: got the records below offset %d, want those below %d", l.name, l.next, end)
	}
	return l.gap
}

// entertainAudience lets listeners fail only if another operation runs at the same time. Tails are left out while nodes may have an
// earlier release or its feature level, since a route then carries their records.
func (r *realDay) entertainAudience(n *realNode, isPaired bool) error {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	var all []*listener
	for i := range audienceStreams {
		all = append(all, r.listenToStream(ctx, n, i))
	}
	for i := 0; i < audienceConnections && !r.plan.does(opUpgrade); i++ {
		all = append(all, r.listenToTails(ctx, n, i)...)
	}
	if err := awaitListeners(all, 1, func() { r.writeToArchive(1) }); err != nil {
		return err
	}
	r.note("%d tails and event streams at node %d get a burst", len(all), n.id)
	if err := awaitListeners(all, r.writeToArchive(burstRecords), func() {}); err != nil {
		return err
	}
	for _, l := range all {
		if !isPaired && l.check(1<<62) == nil {
			return fmt.Errorf("%s has ended, want it to stay connected", l.name)
		}
	}
	return nil
}

func awaitListeners(all []*listener, end int64, meanwhile func()) (err error) {
	for began := time.Now(); time.Since(began) < hangLimit; time.Sleep(dayTick) {
		meanwhile()
		err = nil
		for i := 0; i < len(all) && err == nil; i++ {
			err = all[i].check(end)
		}
		if err == nil {
			break
		}
	}
	return err
}

// writeToArchive appends to the first partition, and returns its end.
func (r *realDay) writeToArchive(records int) (end int64) {
	for range records {
		r.appenderOf(r.archive, 0).Append(r.archive.newPaddedOrder(0, strings.Repeat("x", burstRecordBytes)+bulkPadding).record())
	}
	_ = r.writer.Flush(r.ctx) // it fails only after the day
	r.awaitTruth(r.archive)
	r.archive.locked(func() { end = r.archive.logs[0].next })
	return end
}

func (r *realDay) listenToTails(ctx context.Context, n *realNode, number int) (all []*listener) {
	for i := range tailsPerConnection {
		all = append(all, &listener{name: fmt.Sprintf("tail %d of connection %d", i, number)})
	}
	endAll := func(*nats.Conn) {
		for _, l := range all {
			l.end()
		}
	}
	as := r.login(crowdUser(r.plan, number%crowdSize), false)
	conn, err := nats.Connect(n.nats, append(as.natsOptions(), nats.NoReconnect(), nats.ErrorHandler(ignoreNATSError),
		nats.ClosedHandler(endAll))...)
	if err != nil {
		r.note("a connection of the audience fails: %v", err)
		endAll(nil)
		return all
	}
	context.AfterFunc(ctx, conn.Close)
	for _, l := range all {
		_, _ = conn.Subscribe(protocol.TailSubject(r.archive.plan.topic()), func(m *nats.Msg) { // it fails only after endAll
			offset, _ := strconv.ParseInt(m.Header.Get(protocol.OffsetHeader), 10, 64) // an invalid one shows as a gap
			l.receive(offset)
		})
	}
	return all
}

func (r *realDay) listenToStream(ctx context.Context, n *realNode, number int) *listener {
	l := &listener{name: fmt.Sprint("event stream ", number)}
	q, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTP+"/events/"+r.archive.plan.topic()+"?partition=0", nil)
	q.Header.Set("Accept", "text/event-stream")
	as, transport := r.login(crowdUser(r.plan, number%crowdSize), false), &http.Transport{DisableKeepAlives: true}
	as.secureTransport(transport)
	as.secureRequest(q)
	response, err := transport.RoundTrip(q)
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.Join(errors.New(response.Status), response.Body.Close())
	}
	if err != nil {
		r.note("an event stream of the audience fails: %v", err)
		l.end()
		return l
	}
	go func() {
		defer l.end()
		defer response.Body.Close()
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			var offset int64
			if _, err := fmt.Sscanf(lines.Text(), `data: {"partition":0,"offset":%d`, &offset); err == nil {
				l.receive(offset)
			}
		}
	}()
	return l
}
