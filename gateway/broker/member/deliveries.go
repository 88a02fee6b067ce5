package member

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// idleInterval is how long a push may be silent before a status shows the client that the node is alive.
const idleInterval = 5 * time.Second

// demand is the client's current pull or push.
type demand struct {
	push bool
	// long marks a pull that may wait for most of the session timeout, and whose client has sent no heartbeat meanwhile.
	long bool
	// subject receives the records and statuses.
	subject string
	// records and bytes are the limits for what a push may have in flight, or a pull may deliver. The used fields count
	// against them.
	records, bytes         int
	usedRecords, usedBytes int
	// messages is the number of messages sent, the last one at sentAt; a pull ends at until.
	messages      int
	sentAt, until time.Time
	// idleAt is when a push sends a status if it has sent nothing else.
	idleAt time.Time
}

// full reports whether the limits are reached. A record that exceeds the limits is sent alone.
func (d *demand) full() bool { return d.usedRecords >= d.records || d.usedBytes >= d.bytes }

// allow changes the limits; 0 leaves one unchanged.
func (d *demand) allow(records, bytes int) {
	if records != 0 {
		d.records = clamp(records, 1, model.MaxBatch)
	}
	if bytes != 0 {
		d.bytes = clamp(bytes, 1, model.MaxWindowBytes)
	}
}

// sent is a message that the client has not acknowledged.
type sent struct {
	number         int64
	partition      *partition // nil if the delivery is neither to be committed nor to be repeated
	offset, next   int64
	records, bytes int
}

// begin starts a pull or push.
func (m *Member) begin(d *demand, records, bytes int) {
	d.records, d.bytes = model.DefaultBatch, model.DefaultMaxBytes
	d.allow(records, bytes)
	m.demand = d
	for _, p := range m.partitions {
		p.tried = false
	}
	if d.push {
		for _, s := range m.unacknowledged {
			d.usedRecords, d.usedBytes = d.usedRecords+s.records, d.usedBytes+s.bytes
		}
	}
}

// extendHeldPull restarts the session timeout if a pull is long, or is held for decoding: its client waits, and sends no other request.
func (m *Member) extendHeldPull() {
	if d := m.demand; d != nil && !d.push && (d.long || m.decodingFrom != nil) {
		m.lastRequest = m.now
	}
}

// endDemand ends the current pull or push.
func (m *Member) endDemand() {
	m.extendHeldPull()
	if d := m.demand; d != nil && !d.push {
		m.sendStatus(d.subject, model.StatusEnd)
	}
	m.demand = nil
}

// ownsDelivery reports whether after is a delivery number of this session.
func (m *Member) ownsDelivery(after int64) bool { return after >= m.first && after <= m.last }

// receive handles an acknowledgement. restart means that a new pull or push begins, so that everything unacknowledged
// is sent again.
func (m *Member) receive(q *model.Receipt, restart bool) {
	if q.Paused != nil {
		m.pause(*q.Paused)
	}
	known := q.After != nil && m.ownsDelivery(*q.After)
	if known {
		m.acknowledge(*q.After)
		if restart {
			m.rewindToUnacknowledged()
		}
		m.acknowledgeRewound(*q.After, restart)
		if m.settings.AutoCommit {
			m.commitAcknowledged(Commit{}, m.epoch, nil)
			m.leftOut = leftOut{}
		}
	} else if restart {
		m.rewindToCommitted()
	}
	m.giveUpRevoked(q.Revoked, restart)
}

// acknowledge removes the deliveries up to after from the unacknowledged ones.
func (m *Member) acknowledge(after int64) {
	n := 0
	for ; n < len(m.unacknowledged) && m.unacknowledged[n].number <= after; n++ {
		s := &m.unacknowledged[n]
		m.free(s)
		if s.partition != nil {
			s.partition.done = max(s.partition.done, s.next)
		}
	}
	m.unacknowledged = append(m.unacknowledged[:0], m.unacknowledged[n:]...)
	m.shrinkRoom()
}

// free subtracts a message from what a push has in flight.
func (m *Member) free(s *sent) {
	if d := m.demand; d != nil && d.push {
		d.usedRecords, d.usedBytes = d.usedRecords-s.records, d.usedBytes-s.bytes
	}
}

// rewindToUnacknowledged rewinds to the first unacknowledged delivery of each partition.
func (m *Member) rewindToUnacknowledged() {
	m.rememberRewound()
	for i := len(m.unacknowledged) - 1; i >= 0; i-- {
		if s := &m.unacknowledged[i]; s.partition != nil { // also one that is being revoked, since it may stay
			m.forgetFetch(s.partition)
			s.partition.position, s.partition.hasMore = s.offset, true
		}
	}
	m.clearUnacknowledged()
}

// rewindToCommitted rewinds to the committed offsets.
func (m *Member) rewindToCommitted() {
	for _, p := range m.partitions {
		if next := p.pastGap(p.committed); next >= 0 && p.position >= 0 && p.position != next {
			m.forgetFetch(p)
			p.position, p.hasMore = next, true
		}
	}
	m.clearUnacknowledged()
}

func (m *Member) clearUnacknowledged() {
	for i := range m.unacknowledged {
		m.free(&m.unacknowledged[i])
	}
	m.unacknowledged = m.unacknowledged[:0]
	m.shrinkRoom()
}

// forgetDeliveries keeps the deliveries of a partition from being committed or repeated. They still count as in flight.
func (m *Member) forgetDeliveries(p *partition) {
	p.rewound = nil
	for i := range m.unacknowledged {
		if s := &m.unacknowledged[i]; s.partition == p {
			s.partition = nil
		}
	}
}

// deliver sends the records of a run, within the limits.
func (m *Member) deliver(p *partition, r msg.Run) error {
	if m.settings.Format == model.FormatBatches {
		r.Offset = p.position
		m.recordSize = (m.recordSize + len(r.Bytes)/max(r.Count, 1)) / 2
		m.send(p, Deliver{Run: r}, r.Next, r.Count, len(r.Bytes))
		return nil
	}
	for b, err := range r.Batches() {
		if err != nil {
			return err
		}
		m.Decoding.Begin(b)
		for rec, err := range b.RecordsWithin(m.Decoding.Reserve) {
			if err == nil {
				err = m.Decoding.Add(&rec)
			}
			if err != nil && errors.Is(err, ErrLarge) {
				if m.mayDeliver() {
					m.decodeLarge(p, b)
				}
				return nil
			} else if err != nil {
				return err
			}
			if rec.Offset < p.position {
				continue
			}
			if !m.mayDeliver() {
				return nil
			}
			m.sendRecord(p, rec, b.LeaderEpoch())
		}
		p.position = max(p.position, b.LastOffset()+1)
	}
	p.position = max(p.position, r.Next)
	return nil
}

func (m *Member) sendRecord(p *partition, rec record.Record, epoch int32) {
	size := sizeOf(&rec)
	m.recordSize = (7*m.recordSize + size + recordOverhead) / 8
	m.send(p, Deliver{Record: &rec, Run: msg.Run{Offset: rec.Offset, Next: rec.Offset + 1, Count: 1, Epoch: epoch},
		Bare: m.settings.Format == model.FormatBare, HeaderEncoding: m.settings.HeaderEncoding}, rec.Offset+1, 1, size)
}

// recordOverhead is roughly the encoding overhead of a record in a batch, in bytes.
const recordOverhead = 10

// send sends one message.
func (m *Member) send(p *partition, d Deliver, next int64, records, bytes int) {
	m.last++
	d.Subject, d.Place, d.Number = m.demand.subject, p.place, m.last
	m.unacknowledged = append(m.unacknowledged, sent{number: m.last, partition: p, offset: p.position, next: next, records: records,
		bytes: bytes})
	p.position, p.epoch, p.assignmentSent, p.deliveredEnd = next, d.Run.Epoch, true, max(p.deliveredEnd, next)
	m.demand.usedRecords += records
	m.demand.usedBytes += bytes
	m.demand.messages++
	m.demand.sentAt, m.demand.idleAt = m.now, m.now.Add(idleInterval)
	m.growRoom()
	m.noteDelivery(p)
	m.emit(d)
}

// mustReport reports whether the client must receive a status before more records.
func (m *Member) mustReport() bool {
	if m.failure != nil || len(m.lost) > 0 || m.settings.Managed && m.changed {
		return true
	}
	for _, p := range m.partitions {
		if p.revoking && !p.revocationSent {
			return true
		}
	}
	return false
}

// canPullMore reports whether another pull would return records immediately.
func (m *Member) canPullMore() bool {
	for _, p := range m.partitions {
		if p.hasMore && !p.revoking && !p.paused && p.err == nil {
			return true
		}
	}
	return false
}

// finish ends a pull that is complete, and sends the status of a push if one is due.
func (m *Member) finish() {
	switch d := m.demand; {
	case d == nil:
	case d.push && (m.mustReport() || len(m.resets) > 0 || !m.now.Before(d.idleAt)):
		d.idleAt = m.now.Add(idleInterval)
		m.sendStatus(d.subject, model.StatusIdle)
		m.fetchNext()
	case d.push:
	case errors.Is(m.failure, kerr.TopicAuthorizationFailed) && m.mayDeliver() && m.recordsExpected():
		// The error comes again and again, and must not keep the client from the topics that it may read.
	case m.decodingFrom != nil && !m.mustReport() && m.mayDeliver():
	case m.mustReport() || !m.mayDeliver() || !m.now.Before(d.until) && !m.answerExpected(),
		d.messages > 0 && (!m.recordsExpected() || !m.now.Before(d.sentAt.Add(transferTimeout))):
		m.endDemand()
	}
}

// remoteAnswerTimeout is how much longer a pull that does not wait gives leaders on other nodes to answer.
const remoteAnswerTimeout = time.Second

// transferTimeout is the same for a pull that waits, and a leader that is known to have records. Without it, a client that waits less
// than a batch takes to arrive would never get that batch. It also limits the pauses within a response, which the Go client takes for lost
// after a second.
const transferTimeout = 700 * time.Millisecond

// awaits returns until when a fetch keeps a pull open beyond its wait.
func (d *demand) awaits(f *fetching) time.Time { return d.until.Add(f.grace) }

// answerExpected reports whether a fetch that returns immediately is in flight.
func (m *Member) answerExpected() bool {
	for _, p := range m.partitions {
		if p.fetch != nil && m.now.Before(m.demand.awaits(p.fetch)) {
			return true
		}
	}
	return false
}

// recordsExpected reports whether a fetch is in flight that has, or may have, records.
func (m *Member) recordsExpected() bool {
	if m.fetchingFrom != nil {
		return true
	}
	for _, p := range m.partitions {
		if p.fetch != nil && p.hasMore {
			return true
		}
	}
	return false
}
