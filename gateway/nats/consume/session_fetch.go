package consume

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// waiting is a fetch that waits for records of a local partition.
type waiting struct {
	fetch *member.Fetch
	alarm msg.Alarm
}

// fetch reads from a partition: directly if this node leads it, and otherwise from the leader over NATS.
func (s *session) fetch(now time.Time, f *member.Fetch) {
	if before := s.waiting[f.Partition]; before != nil {
		before.alarm.PutOff()
		delete(s.waiting, f.Partition)
	}
	if err := s.c.checkTopic(s.from, f.Place.Topic); err != nil {
		s.member.Fetched(now, f.Token, 0, 0, err)
		return
	}
	if err := s.throttle(f); err != nil {
		s.member.Fetched(now, f.Token, 0, 0, err)
		return
	}
	if s.c.conn.Pending() > maxPending {
		s.member.Fetched(now, f.Token, 0, 0, member.Busy)
		return
	}
	if p, view := s.c.ledPartition(f.Partition); p != nil {
		s.fetchHere(now, f, p, view, f.Wait)
		return
	}
	if s.pieces.busy(now, f.Token) {
		s.member.Fetched(now, f.Token, 0, 0, member.Busy)
		return
	}
	q := model.FetchRequest{
		TopicID: f.Partition.Topic, Start: f.Start, MaxBytes: f.MaxBytes, WaitMillis: int(f.Wait.Milliseconds()),
		Format: model.FormatBatches, Isolation: isolationName(f.Isolation),
	}
	if f.MaxBytes == 0 {
		q.MaxRecords = -1
	}
	s.c.trackRemoteFetch(s.number, f, now.Add(f.Wait+member.FetchGrace))
	s.c.fetchElsewhere(f.Place, &q, s.fetchHeader, s.number, f.Token)
	s.member.Waiting(now, f.Token, false)
}

// ledPartition returns a partition that this node leads, with a view that may be used for answers, or nil.
func (c *Consumers) ledPartition(id msg.TopicPartition) (msg.Partition, msg.View) {
	p, here := c.o.Directory.Partition(id)
	if !here {
		return nil, nil
	}
	view := p.View()
	if !view.State().ServesAsLeader(c.o.Node, c.o.Clock.Now()) {
		return nil, nil
	}
	return p, view
}

// fetchElsewhere sends a fetch to a partition's leader on another node. session and token identify the fetch in the
// answer.
func (c *Consumers) fetchElsewhere(at member.Place, q *model.FetchRequest, header []byte, session, token int64) {
	text, err := json.Marshal(q)
	if err != nil {
		panic("consume: a fetch that is no JSON: " + err.Error())
	}
	reply := append([]byte(c.inbox), strconv.FormatInt(session, 10)...)
	reply = strconv.AppendInt(append(reply, '.'), token, 10)
	c.conn.PublishReply([]byte(protocol.LeaderFetchSubject(at.Topic, at.Partition)), reply, header, text)
}

// fetchHere reads from a local partition. If there is nothing to read yet, it waits for up to the given time.
func (s *session) fetchHere(now time.Time, f *member.Fetch, p msg.Partition, view msg.View, wait time.Duration) {
	offset, end, err := offsetOf(view, &f.Start, f.Isolation)
	switch {
	case err != nil || f.MaxBytes == 0:
		s.member.Fetched(now, f.Token, offset, end, err)
	case offset < end && s.member.Wants(f.Token):
		err := s.readHere(now, f, view, offset)
		s.member.Fetched(now, f.Token, offset, end, err)
	case offset < end || wait <= 0:
		s.member.Fetched(now, f.Token, offset, end, nil)
	default:
		s.waitHere(now, f, p, view)
	}
}

// readHere reads records, and publishes what the member delivers of them before it releases the memory.
func (s *session) readHere(now time.Time, f *member.Fetch, view msg.View, offset int64) error {
	read, err := s.c.read(s.from.principal(), s.lent, view, offset, f.MaxBytes, f.Isolation)
	if err == errNoMemory {
		return member.Throttled(largeRetryDelay)
	}
	if err != nil {
		return err
	}
	defer read.Release()
	defer s.step.release()
	s.member.Decoding = member.Decoding{Reserve: s.step.reserve}
	for run, err := range msg.Runs(&read, offset, runBytes) {
		if err != nil {
			return err
		}
		s.member.RunFetched(now, f.Token, run)
		s.executeEffects(now)
	}
	return nil
}

// largeDecoded is the result of member.DecodeLarge. Its memory stays reserved until the session ends the largeRead.
type largeDecoded struct {
	member.Decoded
	token int64
	// failed is why nothing was decoded, or nil.
	failed error
}

func (largeDecoded) Bytes() int { return 0 }

// decodeLarge executes member.DecodeLarge.
func (s *session) decodeLarge(now time.Time, e member.DecodeLarge) {
	s.endLarge()
	ended := make(chan struct{})
	s.largeToken, s.largeEnded = e.Token, ended
	s.large = s.c.readLarge(s.from.principal(), nil, "", e.Batch, func(l *largeRead) {
		result := largeDecoded{token: e.Token}
		if e.Batch = l.batch; l.reserve(stepBytes) == nil {
			result.Decoded = e.Decode(l.reserve)
		}
		if result.failed = context.Cause(l.ctx); s.ref.Post(result) == nil {
			<-ended
		}
	})
	if s.large == nil {
		s.member.Fetched(now, s.largeToken, 0, 0, member.Throttled(largeRetryDelay))
	}
}

// deliverLarge sends what was decoded in the background. It waits for the connection, which delays only this member.
func (s *session) deliverLarge(now time.Time, d largeDecoded) {
	if d.failed != nil {
		s.member.Fetched(now, d.token, 0, 0, member.Throttled(largeRetryDelay))
	} else {
		s.member.Decoded(now, d.token, d.Decoded)
	}
	s.out.pace = s.c.pace
	s.executeEffects(now)
	s.out.pace = nil
	if s.largeToken == d.token {
		s.endLarge()
	}
}

// endLarge cancels the decoding in the background, if there is one, and releases its memory.
func (s *session) endLarge() {
	if s.large != nil {
		s.large.cancel(nil)
		close(s.largeEnded)
		s.large = nil
	}
}

// runBytes is the maximum size of a run of batches, which becomes one message. The NATS server reads up to 64 KiB at a
// time and copies messages that it has not read completely, which would be every large one.
const runBytes = 32 << 10

func (s *session) waitHere(now time.Time, f *member.Fetch, p msg.Partition, view msg.View) {
	w := &waiting{fetch: f}
	w.alarm.To, w.alarm.With = s.ref, fetchWoken{w}
	s.waiting[f.Partition] = w
	state := view.State()
	s.member.Waiting(now, f.Token, true)
	wait := &msg.Wait{Offset: state.Readable(f.Isolation), Isolation: f.Isolation, Epoch: state.Epoch, Waiter: &w.alarm}
	if err := p.Post(wait); err != nil {
		// The partition has stopped. Reading again returns the reason.
		w.alarm.Wake()
	}
}

// resumeFetch reads from a partition that had nothing to read before.
func (s *session) resumeFetch(now time.Time, w *waiting) {
	if s.waiting[w.fetch.Partition] != w {
		return
	}
	delete(s.waiting, w.fetch.Partition)
	if err := s.c.checkTopic(s.from, w.fetch.Place.Topic); err != nil {
		s.member.Fetched(now, w.fetch.Token, 0, 0, err)
		return
	}
	if err := s.throttle(w.fetch); err != nil {
		s.member.Fetched(now, w.fetch.Token, 0, 0, err)
		return
	}
	if p, view := s.c.ledPartition(w.fetch.Partition); p != nil {
		s.fetchHere(now, w.fetch, p, view, 0)
		return
	}
	s.member.Fetched(now, w.fetch.Token, 0, 0, notLeader(w.fetch.Place))
}

func notLeader(at member.Place) error {
	return msg.Errorf(kerr.NotLeaderForPartition, "partition %d of %s has another leader than this node", at.Partition, at.Topic)
}

// receiveAnswer handles a message from a leader on another node.
func (s *session) receiveAnswer(now time.Time, a *remoteAnswer) {
	switch {
	case a.status != nil || a.err != nil:
		s.member.Fetched(now, a.token, a.offset(), a.end(), a.failure())
	case !s.member.Wants(a.token):
	case a.continues && s.pieces.busy(now, a.token):
		s.member.Fetched(now, a.token, 0, 0, member.Busy)
	case !s.pieces.join(now, a):
	case !a.run.Whole():
		s.member.Fetched(now, a.token, 0, 0, member.Busy) // a part was lost
	default:
		s.member.Decoding = member.Decoding{Reserve: s.step.reserve}
		s.member.RunFetched(now, a.token, a.run)
	}
}

// offsetOf finds the offset for a start position, and the offset up to which there is something to read.
func offsetOf(view msg.View, start *model.Start, isolation msg.Isolation) (offset, end int64, err error) {
	state := view.State()
	end = state.HighWatermark
	if isolation == msg.ReadCommitted {
		end = state.LastStable
	}
	switch {
	case start.Offset != nil && state.CheckEnd(*start.Offset) != nil:
		return 0, end, state.LostEnd
	case start.Offset != nil:
		if *start.Offset < state.LogStart || *start.Offset > state.LogEnd {
			return 0, end, msg.Errorf(kerr.OffsetOutOfRange, "offset %d: the log reaches from %d to %d", *start.Offset, state.LogStart,
				state.HighWatermark)
		}
		return *start.Offset, end, nil
	case start.Time != nil:
		found, err := view.OffsetForTime(*start.Time, isolation)
		if err != nil || found.Offset < 0 {
			return end, end, err
		}
		return found.Offset, end, nil
	case start.From == model.FromEarliest:
		return state.LogStart, end, nil
	case start.From == model.FromLatest:
		return end, end, state.CheckEnd(state.HighWatermark)
	}
	return 0, end, msg.Errorf(kerr.InvalidRequest, "from %.40q: a place needs one of offset, from (earliest or latest) and time",
		start.From)
}

func isolationName(i msg.Isolation) string {
	if i == msg.ReadCommitted {
		return model.IsolationCommitted
	}
	return model.IsolationUncommitted
}
