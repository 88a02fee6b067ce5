package publish

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/spelling"
	"github.com/troupe/troupe/wal/record"
)

// givenHeaders has what can only be judged once all headers of a message are read.
type givenHeaders struct {
	textKey, encodedKey, topic, partition, offset, stream []byte
	null, timestamp                                       bool
	// consumed means that the message has the place of a record, so a program is publishing what it has read.
	consumed bool
	// lookalike is the name of a record header that spells an option in another case. One that withholds the record takes precedence.
	lookalike []byte
}

// remedies say how a message asks for each option.
var remedies = map[spelling.Option]string{
	spelling.Key:         "a key is " + protocol.Key + " or " + protocol.KeyBase64 + ", in this spelling",
	spelling.Partition:   "the subject names the partition, as in troupe.TOPIC.p3",
	spelling.Timestamp:   "a timestamp is " + protocol.Timestamp + ", in this spelling",
	spelling.Tombstone:   "a tombstone has " + protocol.NullHeader + ": 1, in this spelling",
	spelling.Headers:     "an encoded header is " + protocol.EncodedHeader + ", in this spelling",
	spelling.MessageID:   "a message id is " + protocol.MessageID + ", in this spelling",
	spelling.Delay:       "a delay is " + protocol.DelayMillis + " or " + protocol.DeliverAt + ", in this spelling",
	spelling.Condition:   "a condition is " + msg.IfEndOffsetHeader + ", " + msg.IfKeyOffsetHeader + " or " + msg.IfKeyAbsentHeader,
	spelling.Idempotence: "idempotence needs " + protocol.ProducerID + ", " + protocol.ProducerEpoch + " and " + protocol.Sequence,
	spelling.Transaction: "to store records atomically, use a transaction with " + protocol.TransactionalID,
	spelling.Batch:       "record batches have " + protocol.Batch + ", in this spelling",
	spelling.Acks:        "acks are " + protocol.Acks + ", in this spelling",
}

// otherField handles a header that sets nothing of the record. It reports whether the header is to be stored with it.
func (p *parsedMessage) otherField(f wire.Field) (own bool, _ error) {
	switch name := text(f.Name); {
	case msg.IsCondition(name):
		return true, nil
	case due.Resembles(name, text(f.Value)):
		return false, p.bad(f, remedies[spelling.Delay])
	case !protocol.Reserved(name):
		if meant := spelling.OfHeader(name); meant.Withholds() || meant != spelling.None && p.given.lookalike == nil {
			p.given.lookalike = f.Name
		}
		return true, nil
	case name == protocol.ExpectedStream:
		p.given.stream = f.Value
	case name == protocol.PartitionHeader:
		p.given.partition = f.Value
	case name == protocol.OffsetHeader:
		p.given.consumed, p.given.offset = true, f.Value
	case name == protocol.TopicHeader:
		p.given.topic = f.Value
	case protocol.Informational(name):
	case spelling.OfHeader(name) != spelling.None:
		return false, p.ignoreHeader(name)
	default:
		p.warning = cmp.Or(p.warning, "unknown headers that begin with Troupe- or Nats- are not stored")
	}
	return false, nil
}

// ignoreHeader handles a header that asks for an option in vain. It returns an error unless the record is to be stored without that.
func (p *parsedMessage) ignoreHeader(name string) error {
	meant := spelling.OfHeader(name)
	why := fmt.Sprintf("the header %.80s would have no effect: %s", name, cmp.Or(remedies[meant], meant.Alternative()))
	if meant.Withholds() {
		return p.errRejected(why)
	}
	return p.rejectOrWarn(why)
}

// rejectOrWarn returns an error for a request. The sender of a plain publish would not learn of that, so its record is stored.
func (p *parsedMessage) rejectOrWarn(why string) error {
	if len(p.reply) > 0 {
		return p.errRejected(why)
	}
	p.warning = why
	return nil
}

func (p *parsedMessage) errRejected(why string) error {
	return msg.Errorf(kerr.InvalidRequest, "publishing to %s: %s; nothing was appended", p.message.Subject, why)
}

// restoreID finds the id of a consumed message that was encoded only because it is not ASCII. Other encoded ids are ordinary headers.
func (p *parsedMessage) restoreID(headers []record.Header) {
	if !p.given.consumed || p.id != nil {
		return
	}
	for _, h := range headers {
		if h.Key == protocol.MessageID && len(h.Value) <= maxIDLength && utf8.Valid(h.Value) && utf8.RuneCount(h.Value) < len(h.Value) {
			p.id = h.Value
		}
	}
}

// checkOptions finds headers that can't all take effect. Even a request only gets a warning where working programs add the header
// without asking for its effect: by tracing their messages, or by publishing consumed ones again.
func (p *parsedMessage) checkOptions(hasRecordHeaders bool) error {
	switch g := &p.given; {
	case p.mark && (len(p.message.Payload) > 0 || len(p.reply) == 0):
		return p.errRejected("the header " + protocol.Mark + " is reserved for nodes: leave it out")
	case g.lookalike != nil && !g.consumed:
		return p.ignoreHeader(text(g.lookalike))
	case g.partition != nil && !g.consumed && text(g.partition) != strconv.Itoa(int(p.address().Partition)):
		return p.ignoreHeader(protocol.PartitionHeader)
	case p.batch && (p.record.Key != nil || g.null || g.timestamp || p.id != nil):
		return p.rejectOrWarn("a key, a timestamp, a null value or a message id can't apply to " + protocol.Batch +
			": put them into its records, and name the partition in the subject")
	case g.textKey != nil && g.encodedKey != nil && !bytes.Equal(g.textKey, g.encodedKey):
		return p.rejectOrWarn(protocol.Key + " and " + protocol.KeyBase64 + " are different keys: send one of them")
	case g.null && len(p.message.Payload) > 0:
		return p.rejectOrWarn(protocol.NullHeader + " would discard the payload: send one of them")
	case p.batch && hasRecordHeaders:
		p.warning = "the headers of a message with " + protocol.Batch + " are not stored: put them into its records"
	case p.id != nil && p.producer >= 0:
		p.warning = "with " + protocol.ProducerID + ", duplicates are detected by sequence number, not by " + protocol.MessageID
	case p.delayed && g.timestamp:
		p.warning = due.TimestampWarning
	}
	return nil
}

func (p *parsedMessage) address() protocol.Address { return protocol.Parse(string(p.message.Subject)) }

// checkStream evaluates protocol.ExpectedStream. A delayed message is forwarded on the subject of its staging topic.
func (p *parsedMessage) checkStream(image *metadata.Image) error {
	if len(p.given.stream) == 0 {
		return nil
	}
	got, topic := text(p.given.stream), p.address().Topic
	target := configs.DelayTarget(image.Overrides(msg.TopicResource, topic))
	if got == protocol.TopicToken(topic) || got == protocol.TopicToken(target) {
		return nil
	}
	return p.bad(wire.Field{Name: []byte(protocol.ExpectedStream), Value: p.given.stream}, "the stream is "+protocol.TopicToken(topic))
}
