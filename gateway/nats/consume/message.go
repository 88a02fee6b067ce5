package consume

import (
	"encoding/base64"
	"strconv"
	"unicode/utf8"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// maxHeader limits the size of a message's header. If the key and headers of a record exceed it, they are left out.
const maxHeader = protocol.MaxPayload / 2

// outgoing describes a message that carries records.
type outgoing struct {
	place  member.Place
	number int64 // delivery number, 0 for none
	run    msg.Run
	record *record.Record // nil to send the run's batches
	bare   bool           // the reply subject says where the record is
	tail   bool           // several leaders publish on the subject, so the record must not be split
	ascii  bool           // keys and header values with other characters are sent in base64
	more   []byte         // further fields of the header
	// end is the offset from which on no records are sent, or 0.
	end int64
	// asciiCopyTo is a second subject for the records of a tail, or "".
	asciiCopyTo string
	// gap is that of a tail, or nil.
	gap *gap
}

// appendHeader appends the message's header without its end, so that more fields can follow. If the record's key and
// headers are too large, it leaves them out and adds protocol.OmittedHeader.
func (o *outgoing) appendHeader(h []byte) []byte {
	if h = wire.AppendHeader(h); !o.bare {
		h = append(o.appendPlace(h), o.more...)
	}
	if o.record == nil {
		return appendNumber(h, protocol.CountHeader, int64(o.run.Count))
	}
	placed := len(h)
	if !o.bare {
		h = appendNumber(h, protocol.Timestamp, o.record.Timestamp)
	}
	if o.record.Value == nil {
		h = wire.AppendField(h, protocol.NullHeader, "1")
	}
	if size := sizeOfText(o.record); size > maxHeader || len(o.record.Headers) > maxHeader/len("a: \r\n") {
		return appendNumber(h, protocol.OmittedHeader, int64(size))
	}
	whole := appendText(h, o.record, o.ascii)
	if len(whole)-placed > maxHeader {
		return appendNumber(h, protocol.OmittedHeader, int64(sizeOfText(o.record)))
	}
	return whole
}

// appendPlace appends the fields that locate the records.
func (o *outgoing) appendPlace(h []byte) []byte {
	h = wire.AppendField(h, protocol.TopicHeader, o.place.Topic)
	h = appendNumber(h, protocol.PartitionHeader, int64(o.place.Partition))
	h = appendNumber(h, protocol.OffsetHeader, o.run.Offset)
	h = appendNumber(h, protocol.NextHeader, o.run.Next)
	h = appendNumber(h, protocol.LeaderEpochHeader, int64(o.run.Epoch))
	if o.number != 0 {
		h = appendNumber(h, protocol.DeliveryHeader, o.number)
	}
	return h
}

// appendReply appends the reply subject, which only messages of model.FormatBare have.
func (o *outgoing) appendReply(to []byte) []byte {
	if !o.bare {
		return to
	}
	return protocol.AppendPosition(to, o.place.Topic, o.place.Partition, o.run.Offset, o.run.Next, o.run.Epoch, o.record.Timestamp,
		o.number)
}

func (o *outgoing) payload() []byte {
	if o.record == nil {
		return o.run.Bytes
	}
	return o.record.Value
}

func sizeOfText(r *record.Record) int {
	n := len(r.Key)
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return n
}

// appendText appends a record's key and headers.
func appendText(h []byte, r *record.Record, ascii bool) []byte {
	switch {
	case r.Key == nil:
	case printable(r.Key, ascii):
		h = wire.AppendField(h, protocol.Key, string(r.Key))
	default:
		h = wire.AppendField(h, protocol.KeyBase64, base64.StdEncoding.EncodeToString(r.Key))
	}
	for i := range r.Headers {
		f := &r.Headers[i]
		if f.Value != nil && printable(f.Value, ascii) && plainName(f.Key) {
			h = wire.AppendField(h, f.Key, string(f.Value))
			continue
		}
		h = wire.AppendField(h, protocol.EncodedHeader, protocol.EncodeHeader(f.Key, f.Value))
	}
	return h
}

// printable reports whether bytes can be sent unchanged as a header value: UTF-8, or only ASCII, without control characters
// or outer spaces.
func printable(b []byte, ascii bool) bool {
	if len(b) == 0 {
		return true
	}
	if b[0] == ' ' || b[len(b)-1] == ' ' || !utf8.Valid(b) {
		return false
	}
	for _, c := range b {
		if c < ' ' || c == 0x7f || ascii && c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// plainName reports whether a name can be sent unchanged as a header name, and is not reserved by NATS or by this
// protocol.
func plainName(name string) bool {
	if name == "" || protocol.Reserved(name) && name != protocol.MessageID || name == "Status" || name == "Description" {
		return false
	}
	for i := range len(name) {
		if c := name[i]; c <= ' ' || c >= 0x7f || c == ':' {
			return false
		}
	}
	return true
}

func appendNumber(h []byte, name string, n int64) []byte {
	h = append(h, name...)
	h = append(h, ": "...)
	h = strconv.AppendInt(h, n, 10)
	return append(h, "\r\n"...)
}
