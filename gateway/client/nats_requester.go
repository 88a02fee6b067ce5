package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

// natsRequester sends requests whose response consists of several messages, one request at a time.
type natsRequester struct {
	backend      *natsBackend
	inbox        string
	sub          *nats.Subscription
	requestCount int
}

func (b *natsBackend) newRequester() (*natsRequester, error) {
	r := &natsRequester{backend: b, inbox: b.nc.NewInbox() + "."}
	var err error
	if r.sub, err = b.nc.SubscribeSync(r.inbox + "*"); err == nil {
		// The request limits the size of its response.
		err = r.sub.SetPendingLimits(-1, -1)
	}
	return r, wrapNATSError("subscribing to responses", err)
}

func (r *natsRequester) close() {
	// This fails if the connection is closed, which has ended the subscription as well.
	_ = r.sub.Unsubscribe()
}

// neverReceived reports whether a request failed before any node can have received it.
func neverReceived(err error) bool {
	return errors.Is(err, nats.ErrNoResponders) || errors.Is(err, errNotConnected) || errors.Is(err, nats.ErrDisconnected)
}

// maxResponseGap is the longest gap in a response, and the longest delay beyond the requested wait, before the response
// counts as lost: the node that sends it may have died. Time on a slow link does not count.
const maxResponseGap = time.Second

// request sends a request. It returns the messages of the response, and the last message, which ends it. The response
// may take as long as wait to begin. If the node responds with an error, that is a *model.Error.
func (r *natsRequester) request(ctx context.Context, subject string, request any, wait time.Duration) (messages []*nats.Msg, end *nats.Msg,
	err error) {
	payload, err := json.Marshal(request)
	if err != nil {
		return nil, nil, err
	}
	ctx, done := r.backend.whileConnected(ctx)
	defer done()
	r.requestCount++
	reply := r.inbox + strconv.Itoa(r.requestCount)
	if err := r.backend.nc.PublishRequest(subject, reply, payload); err != nil {
		return nil, nil, linkError(ctx, err)
	}
	for began, bytes, nextWait := time.Now(), 0, wait; ; {
		m, err := r.nextMessage(ctx, nextWait)
		if err != nil {
			return nil, nil, err
		}
		switch {
		case m.Subject != reply:
			continue // response to an earlier request that was given up
		case len(m.Data) == 0 && m.Header.Get("Status") == "503":
			return nil, nil, nats.ErrNoResponders
		case m.Header.Get(protocol.ErrorName) != "" && m.Header.Get(protocol.StatusHeader) == "":
			return nil, nil, protocol.ParseError(m.Header.Get(protocol.ErrorName), m.Data)
		case m.Header.Get(protocol.StatusHeader) == protocol.StatusEnd:
			r.backend.window.observe(bytes, time.Since(began), wait)
			return messages, m, nil
		case m.Header.Get(protocol.StatusHeader) == "":
			messages, bytes, nextWait = append(messages, m), bytes+len(m.Data), 0
		}
	}
}

func (r *natsRequester) nextMessage(ctx context.Context, wait time.Duration) (*nats.Msg, error) {
	ctx, cancel := r.backend.withResponseTimeout(ctx, wait, maxResponseGap)
	defer cancel()
	m, err := r.sub.NextMsgWithContext(ctx)
	return m, linkError(ctx, err)
}

// batchRun is a series of record batches of one partition, which came in one or more messages.
type batchRun struct {
	partition   TopicPartition
	startOffset int64 // records with lower offsets are skipped
	nextOffset  int64 // offset at which to continue
	batches     []byte
}

// decodeRuns joins runs that were sent in several messages.
func decodeRuns(messages []*nats.Msg) ([]batchRun, error) {
	var runs []batchRun
	continues := false
	for _, m := range messages {
		if continues {
			last := &runs[len(runs)-1]
			last.batches = append(last.batches, m.Data...)
		} else {
			run, err := decodeRun(m)
			if err != nil {
				return nil, err
			}
			runs = append(runs, run)
		}
		continues = m.Header.Get(protocol.ContinuesHeader) != ""
	}
	if continues {
		return nil, errors.New("a response ends in the middle of a batch")
	}
	return runs, nil
}

func decodeRun(m *nats.Msg) (batchRun, error) {
	partition, err := strconv.ParseInt(m.Header.Get(protocol.PartitionHeader), 10, 32)
	from, errFrom := strconv.ParseInt(m.Header.Get(protocol.OffsetHeader), 10, 64)
	next, errNext := strconv.ParseInt(m.Header.Get(protocol.NextHeader), 10, 64)
	if err := errors.Join(err, errFrom, errNext); err != nil {
		return batchRun{}, fmt.Errorf("the headers of a response: %w", err)
	}
	tp := TopicPartition{m.Header.Get(protocol.TopicHeader), int32(partition)}
	return batchRun{partition: tp, startOffset: from, nextOffset: next, batches: m.Data}, nil
}

// count returns the number of messages that the run has at most.
func (r batchRun) count() (n int) {
	for b, rest, err := record.Next(r.batches); err == nil; b, rest, err = record.Next(rest) {
		if !b.Control() {
			n += min(max(int(b.Count()), 0), len(b))
		}
	}
	return n
}

// makeMessages returns an empty slice with room for the messages of these runs.
func makeMessages(runs []batchRun) []Message {
	n := 0
	for _, run := range runs {
		n += run.count()
	}
	return make([]Message, 0, n)
}

// countBefore returns how many of a partition's messages are before an offset.
func countBefore(messages []Message, offset int64) int {
	return sort.Search(len(messages), func(i int) bool { return messages[i].Offset >= offset })
}

// appendMessages appends the messages of a run. With an error it returns nil.
func (r batchRun) appendMessages(all []Message) ([]Message, error) {
	if err := r.visitMessages(func(m *Message) { all = append(all, *m) }); err != nil {
		return nil, err
	}
	return all, nil
}

// visitMessages decodes the messages of a run. visit must copy those that it keeps.
func (r batchRun) visitMessages(visit func(*Message)) error {
	m := Message{Topic: r.partition.Topic, Partition: r.partition.Partition}
	for rest := r.batches; len(rest) > 0; {
		var b record.Batch
		var err error
		if b, rest, err = record.Next(rest); err != nil {
			return fmt.Errorf("reading %v from offset %d: %w", r.partition, r.startOffset, err)
		}
		if b.Control() {
			continue
		}
		for rec, err := range b.Records() {
			if err != nil {
				return fmt.Errorf("reading %v from offset %d: %w", r.partition, r.startOffset, err)
			}
			if rec.Offset < r.startOffset {
				continue
			}
			at := rec.Timestamp
			if b.LogAppendTime() {
				at = b.MaxTimestamp()
			}
			m.Offset, m.Time, m.Key, m.Value = rec.Offset, time.UnixMilli(at), rec.Key, rec.Value
			m.Headers = slices.Grow([]Header(nil), len(rec.Headers))
			for _, h := range rec.Headers {
				m.Headers = append(m.Headers, Header(h))
			}
			visit(&m)
		}
	}
	return nil
}
