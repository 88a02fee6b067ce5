package previous

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// Append implements broker.PreviousAppender. The node's own NATS gateway forwards the records to the leader, no faster than that reads.
func (c *Client) Append(to msg.NodeID, topic string, q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) {
	subject := []byte(protocol.PartitionSubject(topic, q.Partition.Partition))
	first, _, err := record.Next(q.Batches)
	switch {
	case err != nil:
		done(msg.AppendedRecords{}, err)
	case topic == msg.SchemasTopic && q.Own && q.Expected != nil:
		c.appendSchemas(to, q, timeout, done)
	case q.Expected != nil || q.LeaderEpoch != -1 || q.Own:
		done(msg.AppendedRecords{},
			msg.Unsupportedf("publishing to %s: such an append needs a higher feature level: finish the upgrade", topic))
	case q.Identified:
		c.appendIdentified(subject, first, timeout, done)
	default:
		c.appendBatches(subject, q.Batches, first.BaseTimestamp(), timeout, done)
	}
}

var errTooLarge = msg.Errorf(kerr.MessageTooLarge, "with its id, a record takes more than %d bytes", protocol.MaxPayload)

// appendBatches sends batches in one message. timestamp is that of their first record.
func (c *Client) appendBatches(subject, batches []byte, timestamp int64, timeout time.Duration, done func(msg.AppendedRecords, error)) {
	header := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.Batch, protocol.BatchMagic))
	if !wire.Fits(subject, nil, header, batches) { // the connection would drop it
		done(msg.AppendedRecords{}, errTooLarge)
		return
	}
	var ack msg.AppendedRecord
	c.exchange(timeout, func(_ int, m *wire.Message) bool {
		ack = parseAck(m)
		return true
	}, func(reply string) {
		c.conn.PublishReply(subject, []byte(reply+"0"), header, batches)
	}, func(err error) {
		if ack.Timestamp == timestamp { // else the topic has the time of the append
			ack.Timestamp = -1
		}
		done(msg.AppendedRecords{Base: ack.Offset, AppendTime: ack.Timestamp, Duplicate: ack.Duplicate}, cmp.Or(err, ack.Err))
	})
}

// appendIdentified sends a message for each record, as only single messages can have an id.
func (c *Client) appendIdentified(subject []byte, b record.Batch, timeout time.Duration, done func(msg.AppendedRecords, error)) {
	var headers, values [][]byte
	for r, err := range b.Records() {
		header := headerOf(&r)
		if err == nil && !wire.Fits(subject, nil, header, r.Value) {
			err = errTooLarge
		}
		if err != nil {
			done(msg.AppendedRecords{}, err)
			return
		}
		headers, values = append(headers, header), append(values, r.Value)
	}
	all, answered, unanswered := make([]msg.AppendedRecord, len(values)), make([]bool, len(values)), len(values)
	c.exchange(timeout, func(index int, m *wire.Message) bool {
		if index >= 0 && index < len(all) && !answered[index] {
			all[index], answered[index] = parseAck(m), true
			unanswered--
		}
		return unanswered == 0
	}, func(reply string) {
		for i := range values {
			c.conn.PublishReply(subject, []byte(reply+strconv.Itoa(i)), headers[i], values[i])
		}
	}, func(err error) {
		for i := range all {
			if !answered[i] {
				all[i].Err = err
			}
		}
		done(msg.AppendedRecords{Records: all}, nil)
	})
}

func parseAck(m *wire.Message) msg.AppendedRecord {
	var ack model.Ack
	err := failure(m)
	if err == nil {
		err = json.Unmarshal(m.Payload, &ack)
	}
	return msg.AppendedRecord{Offset: ack.Offset, Timestamp: ack.Timestamp, Duplicate: ack.Duplicate, Err: err}
}

// headerOf returns the header of the message for a record whose last header is its id.
func headerOf(r *record.Record) []byte {
	h := wire.AppendField(wire.AppendHeader(nil), protocol.Timestamp, strconv.FormatInt(r.Timestamp, 10))
	if r.Key != nil {
		h = wire.AppendField(h, protocol.KeyBase64, base64.StdEncoding.EncodeToString(r.Key))
	}
	if r.Value == nil {
		h = wire.AppendField(h, protocol.NullHeader, "1")
	}
	for i, f := range r.Headers {
		if i == len(r.Headers)-1 && f.Key == protocol.MessageID {
			h = wire.AppendField(h, protocol.MessageID, string(f.Value))
			break
		}
		h = wire.AppendField(h, protocol.EncodedHeader, protocol.EncodeHeader(f.Key, f.Value))
	}
	return wire.EndHeader(h)
}
