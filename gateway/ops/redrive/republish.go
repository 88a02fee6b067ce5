package redrive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

// headerMemory is the memory of a header besides its bytes.
const headerMemory = 48

// readLetter keeps nothing of r's memory.
func (t *step) readLetter(r *fetch.Record, origin Origin) letter {
	header := func(name string) string {
		if i := slices.IndexFunc(r.Headers, func(h record.Header) bool { return h.Key == name }); i >= 0 {
			return string(r.Headers[i].Value)
		}
		return ""
	}
	id, kind := header(queue.TopicIDHeader), header(queue.CopyHeader)
	l := letter{at: r.Offset, Origin: origin, hasCopy: kind != ""}
	if id == "" && header(queue.OmittedHeader) == "" {
		// Kafka, 0.3.0 and the SDK write no id. The first two may leave the record out, but write letters only for share groups.
		l.hasCopy = l.hasCopy || r.Value != nil || t.Next.ofConsumer() && (r.Key != nil || !t.isShareGroup)
	}
	if header(queue.HomeIDHeader) == t.topic.ID.String() {
		source, exists := t.broker.Admin().Image().Topic(origin.Topic)
		l.stale = !exists || source.ID.String() != id
	}
	if !l.hasCopy || !t.Next.publishes() {
		return l
	}
	l.copied.Value = bytes.Clone(r.Value)
	if kind != queue.KeylessCopy {
		l.copied.Key = bytes.Clone(r.Key)
	}
	for _, h := range r.Headers {
		if !strings.HasPrefix(h.Key, queue.LetterHeaders) && !due.StagingOnly(h.Key) {
			l.copied.Headers = append(l.copied.Headers, record.Header{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
		}
	}
	return l
}

// reserveCopies is called when the fetch has been released, so that a request does not wait for memory that it holds itself.
func (t *step) reserveCopies(ctx context.Context, size int) error {
	if more := size - t.copyMemory; more > 0 && !budget.FromContext(ctx).Grow(ctx.Done(), more) {
		return msg.Errorf(kerr.RequestTimedOut, "the request ended while it waited for %d bytes of memory: try again", more)
	}
	t.copyMemory = max(t.copyMemory, size)
	return nil
}

// republish publishes the copies of the records that are gone, with the client's permissions and quotas.
func (t *step) republish(ctx context.Context, letters []letter) (published int64, err error) {
	byTopic := map[string][]*letter{}
	for i := range letters {
		if l := &letters[i]; l.gone && l.hasCopy {
			byTopic[l.Topic] = append(byTopic[l.Topic], l)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		if !t.mayPublish(topic) {
			t.Add(Result{Rejection: fmt.Sprintf("the group has no offsets in topic %s: start a member first", topic)})
			continue
		}
		n, failure := t.publish(ctx, topic, byTopic[topic])
		published, err = published+n, cmp.Or(err, failure)
	}
	return published, err
}

// mayPublish reports whether the user has named the destination of a topic's copies, or the group reads it. A forged letter could
// otherwise have the client write anywhere.
func (t *step) mayPublish(source string) bool {
	for p := range t.read {
		if p.Topic == source {
			return true
		}
	}
	return t.Next.RetryTopic != ""
}

// publish leaves a copy that the topic rejects as gone, so that it does not hold up the others.
func (t *step) publish(ctx context.Context, source string, letters []*letter) (n int64, failure error) {
	published, err := t.broker.AwaitPublish(ctx, t.client, t.destination(source), t.address(source, letters))
	if err != nil {
		published = slices.Repeat([]model.Published{{Err: err}}, len(letters))
	}
	for i, l := range letters {
		switch err := published[i].Err; {
		case err == nil:
			l.gone, n = false, n+1
		case errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.MessageTooLarge):
			t.Add(Result{Rejection: err.Error()})
		default:
			l.failed, failure = true, cmp.Or(failure, err)
		}
	}
	return n, failure
}
