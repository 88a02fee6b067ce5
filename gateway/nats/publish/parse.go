package publish

import (
	"encoding/base64"
	"math"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// parsedMessage is a message with its parsed headers. Its byte slices alias those of the message.
type parsedMessage struct {
	message *wire.Message
	// reply is the subject for the response, if the client wants one. inbox and principal are those of protocol.CutPublisher.
	reply, inbox, principal []byte

	record  record.Record
	acks    int16
	timeout time.Duration
	// producer is -1 if the record is not from an idempotent producer.
	producer int64
	epoch    int16
	sequence int32
	// transactionalID is set if the record, or the batches, are part of a transaction.
	transactionalID string
	// mark means that this is not a record, but a flow control message: see protocol.Mark.
	mark      bool
	markValue []byte
	// batch means that the payload is record batches, and record is not used.
	batch bool
	// conditional means that the record has conditions, or that the batches are declared to.
	conditional bool
	// delayed means that the record has a due time, and belongs into a staging topic.
	delayed bool
	// id is the message id, nil if there is none.
	id []byte
	// given is what checkOptions needs to know of the headers.
	given givenHeaders
	// warning names what has no effect, for the acknowledgement or else the log. With a reply subject, it needs no escaping in JSON.
	warning string
}

const (
	defaultTimeout = 30 * time.Second
	maxTimeout     = time.Hour
)

// read parses a message. It appends the record's headers to headers, and returns the result. now is in milliseconds
// since 1970.
func (p *parsedMessage) read(m *wire.Message, now int64, headers []record.Header) ([]record.Header, error) {
	*p = parsedMessage{message: m, timeout: defaultTimeout, producer: -1, epoch: -1, sequence: -1}
	p.record = record.Record{Value: m.Payload, Timestamp: now}
	if p.reply, p.inbox, p.principal = splitReply(m.Reply); len(p.reply) > 0 {
		p.acks = -1
	}
	first := len(headers)
	for f, ok := range wire.Fields(m.Header) {
		if !ok {
			return headers, msg.Errorf(kerr.InvalidRequest,
				"publishing to %s: the headers can't be read; each must be \"Name: value\" on a line of its own", m.Subject)
		}
		var own bool
		var err error
		if own, headers, err = p.field(f, headers); err != nil {
			return headers, err
		}
		if own {
			headers = append(headers, record.Header{Key: text(f.Name), Value: f.Value})
		}
	}
	if err := p.noteConditions(headers[first:]); err != nil {
		return headers, err
	}
	p.restoreID(headers[first:])
	headers = p.markRetry(headers)
	if err := p.checkOptions(len(headers) > first); err != nil {
		return headers, err
	}
	if p.batch {
		headers = headers[:first]
	}
	p.record.Headers = headers[first:len(headers):len(headers)]
	return headers, p.checkProducer()
}

// splitReply returns what a message's reply subject says.
func splitReply(subject []byte) (reply, inbox, principal []byte) {
	if inbox, principal = protocol.CutPublisher(subject); len(inbox) < len(subject) {
		reply = subject
	}
	return reply, inbox, principal
}

// field handles one header. It reports whether the header is to be stored with the record as it is; an encoded one is
// decoded and appended to headers.
func (p *parsedMessage) field(f wire.Field, headers []record.Header) (own bool, _ []record.Header, err error) {
	var n int64
	switch string(f.Name) {
	case protocol.Key:
		p.record.Key, p.given.textKey = f.Value, f.Value
	case protocol.KeyBase64:
		p.record.Key, err = p.decode(f)
		p.given.encodedKey = p.record.Key
	case protocol.NullHeader:
		if no := string(f.Value); no != "0" && no != "false" {
			p.record.Value, p.given.null = nil, true
		}
	case protocol.Acks:
		p.acks, err = p.acksOf(f.Value)
	case protocol.Timestamp:
		p.given.timestamp = true
		if p.record.Timestamp, err = strconv.ParseInt(text(f.Value), 10, 64); err != nil {
			err = p.bad(f, "it is milliseconds since 1970")
		}
	case protocol.TimeoutMillis:
		n, err = p.number(f, 0, maxTimeout.Milliseconds())
		p.timeout = time.Duration(n) * time.Millisecond
	case protocol.ProducerID:
		p.producer, err = p.number(f, 0, math.MaxInt64)
	case protocol.ProducerEpoch:
		n, err = p.number(f, 0, math.MaxInt16)
		p.epoch = int16(n)
	case protocol.Sequence:
		n, err = p.number(f, 0, math.MaxInt32)
		p.sequence = int32(n)
	case protocol.TransactionalID:
		if p.transactionalID = string(f.Value); p.transactionalID == "" {
			err = p.bad(f, "a transactional id is not empty")
		}
	case protocol.Batch:
		p.conditional = string(f.Value) == protocol.ConditionalBatch
		if p.batch = p.conditional || string(f.Value) == protocol.BatchMagic; !p.batch {
			err = p.bad(f, "record batches have magic "+protocol.BatchMagic)
		}
	case protocol.Mark:
		p.mark, p.markValue = true, f.Value
	case protocol.MessageID:
		if p.id = f.Value; len(p.id) == 0 || len(p.id) > maxIDLength {
			err = p.bad(f, "an id has 1 to 255 bytes")
		}
		return true, headers, err
	case protocol.DeliverAt, protocol.DelayMillis, due.AtHeader, due.DelayHeader:
		p.delayed, headers = true, append(headers, record.Header{Key: strings.ToLower(text(f.Name)), Value: f.Value})
	case protocol.EncodedHeader:
		headers, err = p.encoded(f, headers)
	default:
		own, err = p.otherField(f)
	}
	return own, headers, err
}

// maxIDLength is the maximum length of a message id, in bytes.
const maxIDLength = 255

func (p *parsedMessage) bad(f wire.Field, why string) error {
	return msg.Errorf(kerr.InvalidRequest, "publishing to %s: invalid header %s: got %.80q: %s", p.message.Subject, f.Name, f.Value, why)
}

func (p *parsedMessage) acksOf(value []byte) (int16, error) {
	switch string(value) {
	case "all", "-1":
		return -1, nil
	case "1":
		return 1, nil
	case "0":
		return 0, nil
	}
	return 0, msg.Errorf(kerr.InvalidRequiredAcks, "publishing to %s: invalid header %s: got %.80q, want all, 1 or 0", p.message.Subject,
		protocol.Acks, value)
}

// number parses a header's value as a number from lowest to limit.
func (p *parsedMessage) number(f wire.Field, lowest, limit int64) (n int64, err error) {
	for _, c := range f.Value {
		if c < '0' || c > '9' || n > (math.MaxInt64-9)/10 {
			return 0, p.bad(f, "it is a number")
		}
		n = n*10 + int64(c-'0')
	}
	if len(f.Value) == 0 || n < lowest || n > limit {
		return 0, p.bad(f, "it is a number in range")
	}
	return n, nil
}

func (p *parsedMessage) decode(f wire.Field) ([]byte, error) {
	raw, err := base64.StdEncoding.DecodeString(text(f.Value))
	if err != nil {
		return nil, p.bad(f, "it is base64")
	}
	return raw, nil
}

// encoded decodes a protocol.EncodedHeader: name and value in base64, or only the name if the value is null.
func (p *parsedMessage) encoded(f wire.Field, headers []record.Header) ([]record.Header, error) {
	name64, value64, has := strings.Cut(text(f.Value), " ")
	name, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(name64, protocol.EncodedNothing))
	value, err2 := base64.StdEncoding.DecodeString(strings.TrimPrefix(value64, protocol.EncodedNothing))
	if err != nil || err2 != nil {
		return headers, p.bad(f, "it is a name and a value, each in base64")
	}
	if !has {
		value = nil
	}
	p.delayed = p.delayed || due.IsHeader(string(name))
	return append(headers, record.Header{Key: string(name), Value: value}), nil
}

// checkProducer refuses a message that has only some of the idempotent producer's headers.
func (p *parsedMessage) checkProducer() error {
	if (p.producer < 0) != (p.sequence < 0) || (p.producer < 0) != (p.epoch < 0) {
		return msg.Errorf(kerr.InvalidRequest, "publishing to %s: %s, %s and %s go together", p.message.Subject,
			protocol.ProducerID, protocol.ProducerEpoch, protocol.Sequence)
	}
	if p.transactionalID != "" && p.producer < 0 && !p.batch {
		return msg.Errorf(kerr.InvalidRequest, "publishing to %s: with %s, a record also needs %s, %s and %s", p.message.Subject,
			protocol.TransactionalID, protocol.ProducerID, protocol.ProducerEpoch, protocol.Sequence)
	}
	if p.batch && p.producer >= 0 {
		return msg.Errorf(kerr.InvalidRequest, "publishing to %s: record batches have the producer's id in them, not in %s",
			p.message.Subject, protocol.ProducerID)
	}
	return nil
}

// text returns p as a string without copying. p must not change while the string is in use.
func text(p []byte) string { return unsafe.String(unsafe.SliceData(p), len(p)) }
