package consume

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// maxPending is the maximum number of bytes queued for the NATS server. Above it, nothing more is read for clients.
const maxPending = 8 << 20

// maxTailMessage is the maximum size of a tail message, with some room for more header fields. Tail records are never
// split.
const maxTailMessage = protocol.MaxPayload - 4<<10

// sender writes messages to clients. It is not safe for concurrent use, but its connection is.
type sender struct {
	conn *wire.Conn
	buf  []byte
	// reply is the buffer for reply subjects.
	reply []byte
	// sent is the size of the records sent so far, with their headers, in bytes.
	sent int
	// record is the one that sendBatch is sending.
	record record.Record
	// pace, if set, is called after each portion of bytes, and waits until they have arrived. So other clients' messages pass between the
	// parts of a large record, and the server does not close a shared connection as a slow consumer. A sender with a portion and no
	// pace stops at the next record instead, until unpaced is reset.
	pace             func(*wire.Conn)
	portion, unpaced int
}

// paceBytes is the largest portion, and the default.
const paceBytes = 1 << 20

func (s *sender) isFull() bool { return s.pace == nil && s.portion > 0 && s.unpaced >= s.portion }

// pace waits until the server has read what was sent on a connection, and this node's relay what the server has passed on to it.
func (c *Consumers) pace(conn *wire.Conn) {
	conn.Sync()
	if c.o.SyncRelay != nil {
		c.o.SyncRelay()
	}
}

// keptHeaderBytes is the largest header buffer that a sender keeps.
const keptHeaderBytes = 16 << 10

// send sends records, split over several messages if necessary.
func (s *sender) send(subject string, o *outgoing) {
	s.buf, s.reply = o.appendHeader(s.buf[:0]), o.appendReply(s.reply[:0])
	payload := o.payload()
	if o.tail && len(payload) > maxTailMessage-len(s.buf) {
		s.buf = appendNumber(s.buf, protocol.OmittedHeader, int64(len(payload)))
		payload = nil
	}
	fields := len(s.buf)
	for {
		n := min(len(payload), protocol.MaxPayload-fields-len(continues)-len("\r\n"))
		h := s.buf[:fields]
		if n < len(payload) {
			h = append(h, continues...)
		}
		if len(h) > wire.EmptyHeader || !o.bare {
			h = wire.EndHeader(h)
			s.buf = h
		} else {
			h = nil
		}
		if s.unpaced += len(h) + n; s.pace != nil && s.unpaced > cmp.Or(s.portion, paceBytes) {
			s.pace(s.conn)
			s.unpaced = len(h) + n
		}
		s.conn.PublishReply([]byte(subject), s.reply, h, payload[:n])
		s.sent += len(h) + n
		if payload = payload[n:]; len(payload) == 0 {
			break
		}
	}
	if cap(s.buf) > keptHeaderBytes {
		s.buf = nil
	}
}

// sendRecords sends up to limit records of a run, one message each. It returns their number and the offset to continue
// at. The error is a largeBatch if d gives up.
func (s *sender) sendRecords(run *msg.Run, d *member.Decoding, from int64, limit int, o outgoing, subject string) (int, int64, error) {
	total := 0
	for b, err := range run.Batches() {
		if err != nil {
			return total, from, err
		}
		d.Begin(b)
		n, next, err := s.sendBatch(b, d.Reserve, d.Add, from, limit-total, o, subject)
		if total, from = total+n, next; errors.Is(err, member.ErrLarge) {
			return total, from, largeBatch{b}
		} else if err != nil || from <= b.LastOffset() {
			return total, from, err
		}
	}
	return total, max(from, run.Next), nil
}

// sendBatch is sendRecords for one batch. An error of decoded, which is called for each record, ends it.
func (s *sender) sendBatch(b record.Batch, reserve record.Reserve, decoded func(*record.Record) error, from int64, limit int, o outgoing,
	subject string) (n int, next int64, err error) {
	o.record = &s.record
	defer func() { s.record = record.Record{} }()
	for s.record, err = range b.RecordsWithin(reserve) {
		if err == nil {
			err = decoded(&s.record)
		}
		if err != nil {
			return n, from, err
		}
		if s.record.Offset < from {
			continue
		}
		if o.end > 0 && s.record.Offset >= o.end {
			return n, s.record.Offset, nil
		}
		if n == limit || s.isFull() {
			return n, from, nil
		}
		from = s.record.Offset + 1
		o.run = msg.Run{Offset: s.record.Offset, Next: from, Epoch: b.LeaderEpoch()}
		if o.gap != nil {
			o.more = o.gap.report()
		}
		s.send(subject, &o)
		if o.asciiCopyTo != "" {
			second := o
			second.ascii = true
			s.send(o.asciiCopyTo, &second)
		}
		n++
	}
	return n, max(from, b.LastOffset()+1), nil
}

const continues = protocol.ContinuesHeader + ": 1\r\n"

// sendStatus sends a status or an answer.
func sendStatus(conn *wire.Conn, subject, kind string, body any, err *model.Error) {
	if subject == "" {
		return
	}
	text, bad := json.Marshal(body)
	if bad != nil {
		panic("consume: a body that is no JSON: " + bad.Error())
	}
	h := wire.AppendField(wire.AppendHeader(nil), protocol.StatusHeader, kind)
	if err != nil {
		h = wire.AppendField(h, protocol.ErrorName, err.Name)
	}
	if h = wire.EndHeader(h); len(h)+len(text) > protocol.MaxPayload { // the server would close the connection that all clients share
		refuse(conn, subject, msg.Errorf(kerr.MessageTooLarge,
			"the response has %d bytes, and a message at most %d; the request may have taken effect: name fewer partitions", len(text),
			protocol.MaxPayload))
		return
	}
	if err != nil {
		conn.PublishError([]byte(subject), h, text)
		return
	}
	conn.Publish([]byte(subject), h, text)
}

// refuse answers a request with an error.
func refuse(conn *wire.Conn, subject string, err error) {
	failure := model.ErrorOf(err)
	sendStatus(conn, subject, protocol.StatusEnd, protocol.Failure{Error: failure}, failure)
}

// isReplySubject reports whether clients may receive messages on a subject. Requests must not make the node publish
// anywhere else.
func isReplySubject(subject string) bool {
	return (strings.HasPrefix(subject, "_INBOX.") || strings.HasPrefix(subject, "deliver.")) && len(subject) < maxSubject &&
		!strings.ContainsAny(subject, " \t\r\n*>") && !slices.Contains(strings.Split(subject, "."), "")
}

// maxSubject limits the length of a subject that a client names for answers or records.
const maxSubject = 512
