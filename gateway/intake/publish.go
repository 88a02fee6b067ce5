package intake

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/wal/record"
)

const (
	// publishTimeout is how long a request waits for its acknowledgements, and for room among the others.
	publishTimeout = 30 * time.Second
	// leaderRetryInterval is the pause before records are sent again, because their partition has no leader yet.
	leaderRetryInterval = 50 * time.Millisecond
	// recordOverhead is about what the header of a message takes besides the record's fields, in bytes.
	recordOverhead = 200
)

// Outgoing is a record to publish. Its offset is ignored, and a Timestamp of 0 stands for the time at which it arrives.
type Outgoing struct {
	record.Record
	// Partition is AnyPartition if it is chosen as Kafka's producers do: by the key, if there is one.
	Partition int32
	// ID is a message id as NATS clients send it: a record with one that the topic has already is not stored again. It may be "".
	ID string
}

// AnyPartition leaves the choice of a record's partition to the node.
const AnyPartition = -1

// Published says where a record is stored, or why it isn't.
type Published struct {
	model.Ack
	Err error
}

// Publish appends records to a topic, and returns the outcome for each, in their order. A majority has stored those that
// succeeded. If the request as a whole is refused, nothing was appended. Records for the same partition stay in order.
// None is stored twice, also if its first attempt got no answer.
func (a *API) Publish(ctx context.Context, c *auth.Client, topic string, records []Outgoing) ([]Published, error) {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	if err := a.Prepare(ctx, c, topic); err != nil {
		return nil, err
	}
	size := 0
	for i := range records {
		size += sizeOf(&records[i])
	}
	if pause := a.o.Quotas.Reserve(c, quota.Produced, float64(size)); pause > 0 {
		return nil, &Throttled{Quota: "producer_byte_rate", Pause: pause}
	}
	held := a.publishing.For(c.Principal)
	if !held.Grow(ctx.Done(), size) {
		return nil, msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"publishing to %s: the node has too many records that are not acknowledged yet; nothing was appended, try again", topic)
	}
	defer held.Release()
	if t, exists := a.o.Image().Topic(topic); exists && records[0].ID == "" {
		return a.publishBatches(ctx, t, records), nil
	}
	identified := records[0].ID != ""
	for {
		attempt, end := ctx, func() {}
		if identified {
			attempt, end = context.WithTimeout(ctx, attemptTimeout)
		}
		all := a.publishOnce(attempt, topic, records)
		end()
		if !repeatable(all, identified) || !a.pause(ctx, leaderRetryInterval) {
			return all, nil
		}
	}
}

// CheckPublish returns an error if a client lacks Write on a topic.
func (a *API) CheckPublish(c *auth.Client, topic string) error {
	if a.o.Authority.Allows(c, msg.WriteOperation, msg.TopicACLResource, topic) {
		return nil
	}
	return msg.Errorf(kerr.TopicAuthorizationFailed, "publishing to %s: %s may not do this", topic, c.Principal)
}

// Prepare returns an error if the client may not publish to a topic. It creates a missing one, if auto.create.topics.enable
// allows it.
func (a *API) Prepare(ctx context.Context, c *auth.Client, topic string) error {
	if err := a.CheckPublish(c, topic); err != nil {
		return err
	}
	if !msg.ValidTopicName(topic) || msg.InternalTopic(topic) {
		return msg.Errorf(kerr.InvalidTopicException, "publishing to %.300q: no topic that clients write to can have this name", topic)
	}
	done := make(chan error, 1)
	a.o.EnsureTopic(c, topic, func(err error) { done <- err })
	if len(done) > 0 {
		return <-done
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return msg.Errorf(kerr.RequestTimedOut, "publishing to %s: it was not created in time; nothing was appended, try again", topic)
	case <-a.closing:
		return errStopping
	}
}

// repeatable reports whether all records can be sent again: with ids, if the outcome of one is unknown. Otherwise only if none was appended
// because their partitions have no leaders, as that does not change their order.
func repeatable(all []Published, identified bool) bool {
	if identified && slices.ContainsFunc(all, func(p Published) bool { return isUnsettled(p.Err) }) {
		return true
	}
	return len(all) > 0 && !slices.ContainsFunc(all, func(p Published) bool { return !errors.Is(p.Err, kerr.LeaderNotAvailable) })
}

// pause waits before another attempt. It returns false if ctx has ended.
func (a *API) pause(ctx context.Context, d time.Duration) bool {
	passed := make(chan struct{})
	timer := a.o.Clock.AfterFunc(d, func() { close(passed) })
	defer timer.Stop()
	select {
	case <-passed:
		return true
	case <-ctx.Done():
		return false
	}
}

func (a *API) publishOnce(ctx context.Context, topic string, records []Outgoing) []Published {
	all := make([]Published, len(records))
	var sent []int
	for i := range records {
		if all[i].Err = a.checkRecord(topic, &records[i]); all[i].Err == nil {
			all[i].Err, sent = errUnanswered, append(sent, i)
		}
	}
	if len(sent) == 0 {
		return all
	}
	unanswered := len(sent)
	err := a.exchange(ctx, func(index int, m *wire.Message) bool {
		if index >= len(all) || all[index].Err != errUnanswered {
			return false
		}
		if all[index].Err = failure(m); all[index].Err == nil {
			all[index].Err = json.Unmarshal(m.Payload, &all[index].Ack)
		}
		unanswered--
		return unanswered == 0
	}, func(reply string) {
		for _, i := range sent {
			a.send(topic, &records[i], reply+strconv.Itoa(i))
		}
	})
	for i := range all {
		if all[i].Err == errUnanswered {
			all[i].Err = err
		}
	}
	return all
}

// errUnanswered marks a record whose acknowledgement has not arrived.
var errUnanswered = errors.New("there is no answer yet")

// checkRecord returns why a record can't be sent, or nil.
func (a *API) checkRecord(topic string, r *Outgoing) error {
	if size := sizeOf(r); size > protocol.MaxPayload {
		return msg.Errorf(kerr.MessageTooLarge, "publishing to %s: a record takes %d bytes, and %d are the limit over HTTP", topic, size,
			protocol.MaxPayload)
	}
	if t, exists := a.o.Image().Topic(topic); r.Partition != AnyPartition && (!exists || !t.Has(r.Partition)) {
		e := model.ErrorOf(msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %s: it has no partition %d", topic, r.Partition))
		e.Retriable = !exists // the code is retriable for clients with stale metadata, and this is the node's own
		return e
	}
	return nil
}

// sizeOf returns at least the size of a record's message, in bytes.
func sizeOf(r *Outgoing) int {
	size := recordOverhead + len(r.Value) + base64.StdEncoding.EncodedLen(len(r.Key))
	for _, h := range r.Headers {
		size += len(protocol.EncodedHeader) + 8 + base64.StdEncoding.EncodedLen(len(h.Key)) + base64.StdEncoding.EncodedLen(len(h.Value))
	}
	return size
}

func (a *API) send(topic string, r *Outgoing, reply string) {
	subject := protocol.PublishSubject(topic)
	if r.Partition != AnyPartition {
		subject = protocol.PartitionSubject(topic, r.Partition)
	}
	encode := func(b []byte) string { return cmp.Or(base64.StdEncoding.EncodeToString(b), protocol.EncodedNothing) }
	h := wire.AppendHeader(nil)
	if r.Key != nil {
		h = wire.AppendField(h, protocol.KeyBase64, base64.StdEncoding.EncodeToString(r.Key))
	}
	if r.Value == nil {
		h = wire.AppendField(h, protocol.NullHeader, "1")
	}
	if r.Timestamp != 0 {
		h = wire.AppendField(h, protocol.Timestamp, strconv.FormatInt(r.Timestamp, 10))
	}
	for _, f := range r.Headers {
		text := encode([]byte(f.Key))
		if f.Value != nil {
			text += " " + encode(f.Value)
		}
		h = wire.AppendField(h, protocol.EncodedHeader, text)
	}
	if r.ID != "" { // last, as a new leader takes the last id of a record, whose own headers may have one
		h = wire.AppendField(h, protocol.MessageID, r.ID)
	}
	a.conn.PublishReply([]byte(subject), []byte(reply), wire.EndHeader(h), r.Value)
}
