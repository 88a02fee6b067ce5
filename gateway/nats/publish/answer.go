package publish

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// answer answers the messages of a completed append.
func (api *API) answer(q *pendingAppend) {
	switch {
	case q.identified():
		api.answerEach(q)
	case q.Err != nil:
		api.refuse(q, q.Err)
	default:
		api.acknowledge(q)
	}
}

// acknowledge answers the messages of a successful append.
func (api *API) acknowledge(q *pendingAppend) {
	api.stats.acknowledged.Add(int64(len(q.answers)))
	if q.Duplicate {
		api.stats.duplicates.Add(int64(q.count))
	}
	if len(q.answers) == 0 || q.Acks == 0 {
		return
	}
	api.conn.Send(func(out []byte) []byte {
		var body [512]byte
		from := int32(0)
		for _, a := range q.answers {
			ts := a.timestamp
			if q.AppendTime >= 0 {
				ts = q.AppendTime
			}
			text := q.appender.appendAck(body[:0], q.Base+int64(a.index), ts, q.Duplicate, a.warning)
			out = wire.AppendMessage(out, q.replies[from:a.end], nil, nil, text)
			from = a.end
		}
		return out
	})
}

// appendAck appends a model.Ack as JSON. Without "stream" and "seq", which counts from 1, JetStream's clients would report a stored
// record as failed.
func (a *appender) appendAck(to []byte, offset, timestamp int64, duplicate bool, warning string) []byte {
	to = strconv.AppendInt(append(to, `{"partition":`...), int64(a.id.Partition), 10)
	to = strconv.AppendInt(append(to, `,"offset":`...), offset, 10)
	to = strconv.AppendInt(append(to, `,"timestamp":`...), timestamp, 10)
	if duplicate {
		to = append(to, `,"duplicate":true`...)
	}
	to = append(append(to, `,"stream":"`...), a.stream...)
	to = strconv.AppendInt(append(to, `","seq":`...), offset+1, 10)
	if warning != "" {
		to = append(append(append(to, `,"warning":"`...), warning...), '"')
	}
	return append(to, '}')
}

// answerEach answers messages with ids. A duplicate gets the place of the original.
func (api *API) answerEach(q *pendingAppend) {
	answers, from, stored := q.answers, int32(0), 0
	for i, r := range q.Records {
		var reply []byte
		if len(answers) > 0 && int(answers[0].index) == i {
			reply, from, answers = q.replies[from:answers[0].end], answers[0].end, answers[1:]
		}
		switch {
		case r.Err != nil:
			api.o.Broker.Activity().Rejected(q.appender.topic, 1, r.Err)
			api.refuseTo(reply, produce.RecordError(r.Err))
		case reply != nil:
			stored++
		}
		if r.Duplicate {
			api.stats.duplicates.Add(1)
		}
	}
	if stored == 0 {
		return
	}
	api.stats.acknowledged.Add(int64(stored))
	api.conn.Send(func(out []byte) []byte {
		var body [512]byte
		from := int32(0)
		for _, a := range q.answers {
			if r := &q.Records[a.index]; r.Err == nil {
				text := q.appender.appendAck(body[:0], r.Offset, r.Timestamp, r.Duplicate, a.warning)
				out = wire.AppendMessage(out, q.replies[from:a.end], nil, nil, text)
			}
			from = a.end
		}
		return out
	})
}

// refuse sends err to the messages of an append that failed or whose outcome is unknown. Messages without a reply
// subject are counted as lost.
func (api *API) refuse(q *pendingAppend, err error) {
	api.o.Broker.Activity().Rejected(q.appender.topic, q.count, err)
	if silent := q.count - len(q.answers); silent > 0 {
		api.countLost(silent, err)
	}
	from := int32(0)
	for _, a := range q.answers {
		api.refuseTo(q.replies[from:a.end], err)
		from = a.end
	}
}

// reject is refuseTo for a message that is in no append.
func (api *API) reject(m *wire.Message, reply []byte, err error) {
	api.o.Broker.Activity().Rejected(protocol.Parse(string(m.Subject)).Topic, 1, err)
	api.refuseTo(reply, err)
}

// refuseTo answers one message with an error. Without a reply subject, the message is counted as lost.
func (api *API) refuseTo(reply []byte, err error) {
	if len(reply) == 0 {
		api.countLost(1, err)
		return
	}
	api.stats.refused.Add(1)
	api.o.Broker.Activity().Sender(reply).Add(activity.Errors, 1)
	failure := model.ErrorOf(err)
	header := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.ErrorName, failure.Name))
	api.conn.Publish(reply, header, protocol.ErrorPayload(failure))
}

// countLost counts messages without a reply subject that were not appended. The log entries are rate-limited.
func (api *API) countLost(n int, err error) {
	api.stats.lost.Add(int64(n))
	api.limited.Warn("messages without a reply subject were not appended; publish with a request to receive errors", "", err.Error()).
		Err(err).Int("messages", n).Int16("code", kerrCode(err)).Send()
}

// Discards reports whether no node subscribes to the subject of a message without a reply subject, and then counts it as lost. The NATS
// server would drop it without a trace.
func (api *API) Discards(subject []byte) bool {
	if api.o.HasSubscribers(string(subject)) {
		return false
	}
	api.countLost(1, msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %.300q: there is no such partition, or it has no leader",
		subject))
	return true
}

// logWarning counts and logs the warning of a message without a reply subject, if it has one.
func (a *appender) logWarning(warning string) {
	if warning == "" {
		return
	}
	a.api.stats.warned.Add(1)
	a.api.limited.Warn("a message without a reply subject was accepted, though a part of it is ignored", "", a.topic+": "+warning).
		Str("topic", a.topic).Str("warning", warning).Send()
}

func kerrCode(err error) int16 {
	if failure := model.ErrorOf(err); failure != nil {
		return failure.Code
	}
	return kerr.UnknownServerError.Code
}
