//go:build e2e

package publishing

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/wal/record"
)

type (
	// sendFunc publishes in one way, as the manual describes it.
	sendFunc    func(*testing.T, attempt) (warned bool, _ error)
	connectFunc func(*testing.T, ...client.Option) client.Client
)

func dial(address string) connectFunc {
	return func(t *testing.T, opts ...client.Option) client.Client {
		c, err := client.Connect(t.Context(), address, append(opts, client.WithTimeout(patience))...)
		succeed(t, err)
		return c
	}
}

func (h *testNode) sendOverKafka(t *testing.T, q attempt) (warned bool, err error) {
	r := &kgo.Record{Topic: q.topic, Value: q.value()}
	opts := []kgo.Opt{kgo.SeedBrokers(h.node.KafkaAddr()), kgo.ProducerLinger(0)}
	for name, value := range q.headers(map[option]string{withHeader: "color", withDelay: due.DelayHeader, withDueTime: due.AtHeader}) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	for _, one := range q.options {
		switch one {
		case withKey:
			r.Key = []byte(q.key)
		case withPartition:
			r.Partition, opts = q.partition, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		case withTimestamp:
			r.Timestamp = pairTime
		case withDelay, withDueTime:
			r.Topic = q.topic + stagingSuffix
		case transactional:
			opts = append(opts, kgo.TransactionalID(q.key))
		case compressed: // the client compresses only what gets smaller
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "padding", Value: make([]byte, 1000)})
			opts = append(opts, kgo.ProducerBatchCompression(kgo.GzipCompression()))
		case withLeaderAcks:
			opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		}
	}
	c, err := franz.NewClient(opts...)
	if err != nil {
		return false, err
	}
	defer c.Close()
	if q.has(transactional) {
		succeed(t, c.BeginTransaction())
		defer func() { succeed(t, c.EndTransaction(t.Context(), q.failing != transactional && err == nil)) }()
	}
	return false, c.ProduceSync(t.Context(), r).FirstErr()
}

// request sends a message, and decodes its response.
func (h *testNode) request(m *nats.Msg, to any) error {
	response, err := h.nats.RequestMsg(m, patience)
	if err != nil {
		return err
	}
	if name := response.Header.Get(protocol.ErrorName); name != "" {
		return protocol.ParseError(name, response.Data)
	}
	return json.Unmarshal(response.Data, to)
}

// requestProducer sends an administrative request whose response is a producer.
func (h *testNode) requestProducer(t *testing.T, verb string, body any) (p model.Producer) {
	text, _ := json.Marshal(body)
	succeed(t, h.request(message(protocol.AdminSubject(verb), string(text)), &p))
	return p
}

func (h *testNode) sendOverNATS(t *testing.T, q attempt) (warned bool, err error) {
	m := message(protocol.PublishSubject(q.topic), string(q.value()))
	if q.has(withPartition) {
		m.Subject = protocol.PartitionSubject(q.topic, q.partition)
	}
	for name, value := range q.headers(map[option]string{
		withKey: protocol.Key, withTimestamp: protocol.Timestamp, withHeader: "color", withTombstone: protocol.NullHeader,
		withID: protocol.MessageID, withDelay: protocol.DelayMillis, withDueTime: protocol.DeliverAt, asBatch: protocol.Batch,
		transactional: protocol.TransactionalID, withLeaderAcks: protocol.Acks,
	}) {
		m.Header.Set(name, value)
	}
	if q.has(withSecondKey) {
		m.Header.Set(protocol.KeyBase64, base64.StdEncoding.EncodeToString([]byte(q.key+m.Header.Get(protocol.Key))))
	}
	var p model.Producer
	batch := record.BuildTimed([]record.Record{{Value: []byte(pairValue)}})
	if q.has(transactional) {
		p = h.requestProducer(t, protocol.InitTransactions, model.TransactionalProducer{TransactionalID: q.key})
		batch.StampTransaction()
		defer func() {
			h.requestProducer(t, protocol.EndTransaction, model.EndedTransaction{Commit: q.failing != transactional && err == nil,
				Transaction: model.Transaction{TransactionalID: q.key, Producer: p}})
		}()
	} else if q.has(withSequence) {
		p = h.requestProducer(t, protocol.InitProducerID, struct{}{})
	}
	switch numbered := q.has(transactional, withSequence); {
	case q.has(asBatch):
		if numbered {
			batch.StampProducer(p.ID, p.Epoch, 0)
		}
		m.Data = batch
	case numbered:
		m.Header.Set(protocol.ProducerID, fmt.Sprint(p.ID))
		m.Header.Set(protocol.ProducerEpoch, fmt.Sprint(p.Epoch))
		m.Header.Set(protocol.Sequence, "0")
	}
	var ack struct{ Warning string }
	if err = h.request(m, &ack); err == nil && q.has(withSequence) {
		err = h.request(m, &ack) // a retry, which must not be stored
	}
	return ack.Warning != "", err
}

func (h *testNode) post(t *testing.T, path, body string, headers map[string]string) (warned bool, _ error) {
	q, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+h.node.HTTPAddr()+path, strings.NewReader(body))
	succeed(t, err)
	q.Header.Set("Content-Type", "application/json")
	if strings.Contains(body, `"records"`) {
		q.Header.Set("Content-Type", "application/vnd.kafka.json.v2+json")
	}
	for name, value := range headers {
		q.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(q)
	succeed(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	succeed(t, err)
	if response.StatusCode != http.StatusOK || bytes.Contains(text, []byte(`"error":"`)) {
		err = errors.New(string(text))
	}
	return response.Header.Get("Warning") != "", err
}

var httpHeaders = map[option]string{withID: "Idempotency-Key"}

func (h *testNode) sendEvent(t *testing.T, q attempt) (bool, error) {
	query, names := url.Values{}, map[option]string{withKey: "key", withPartition: "partition", withDelay: "delay_ms",
		withDueTime: "deliver_at"}
	for name, value := range q.pick(names) {
		query.Set(name, value)
	}
	return h.post(t, "/events/"+q.topic+"?"+query.Encode(), cmp.Or(string(q.value()), "null"), q.headers(httpHeaders))
}

// sendInBody publishes an element of "records" or of "events".
func (h *testNode) sendInBody(member string) sendFunc {
	return func(t *testing.T, q attempt) (bool, error) {
		r := map[string]any{"value": json.RawMessage(q.value())}
		for name, value := range q.pick(map[option]string{withPartition: "partition", withTimestamp: "timestamp", withDelay: "delay_ms"}) {
			r[name] = json.Number(value)
		}
		for _, one := range q.options {
			switch {
			case one == withKey:
				r["key"], r["key_encoding"] = q.key, "text"
			case one == withDueTime:
				r["deliver_at"] = q.due
			case one == withHeader && member == "events":
				r["headers"] = map[string]string{"color": "red"}
			case one == withHeader:
				r["headers"] = []any{map[string]any{"key": "color", "value": []byte("red")}}
			}
		}
		body, _ := json.Marshal(map[string][]any{member: {r}})
		return h.post(t, "/topics/"+q.topic, string(body), q.headers(httpHeaders))
	}
}

// warningLog notes whether a client has logged due.TimestampWarning.
type warningLog struct{ atomic.Bool }

func (w *warningLog) Write(line []byte) (int, error) {
	w.CompareAndSwap(false, bytes.Contains(line, []byte("time of its delivery")))
	return len(line), nil
}

func sendWithSDK(connect connectFunc) sendFunc {
	return func(t *testing.T, q attempt) (bool, error) {
		var log warningLog
		c := connect(t, client.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		defer c.Close()
		err := publishWithSDK(t, c, q)
		return log.Load(), err
	}
}

func publishWithSDK(t *testing.T, c client.Client, q attempt) error {
	m, ctx := client.Message{Topic: q.topic, Value: q.value()}, t.Context()
	var opts []client.PublisherOption
	var condition client.Condition
	for _, one := range q.options {
		switch one {
		case withKey:
			m.Key = []byte(q.key)
		case withPartition:
			m.Partition, opts = q.partition, append(opts, client.PartitionBy(client.ByPartition))
		case withTimestamp:
			m.Time = pairTime
		case withHeader:
			m.Headers = []client.Header{{Key: "color", Value: []byte("red")}}
		case withDelay:
			m.Delay = pairDelay
		case withDueTime:
			m.DeliverAt = q.due
		case ifEndOffset:
			condition = client.EndOffsetIs(q.endOffset)
		case ifKeyOffset:
			condition = client.KeyOffsetIs(q.keyOffset)
		case ifKeyAbsent:
			condition = client.KeyAbsent()
		case withLeaderAcks:
			opts = append(opts, client.WithAcks(client.AcksLeader))
		case compressed:
			opts = append(opts, client.Compress("gzip"))
		}
	}
	if len(q.headers(nil)) == 1 && !q.has(transactional, withLeaderAcks, compressed) {
		if q.has(withPartition) {
			condition = condition.In(q.partition)
		}
		_, err := client.PublishIf(ctx, c, condition, m)
		return err
	}
	for name, value := range q.headers(nil) { // the only way to ask for what PublishIf has no argument for
		m.Headers = append(m.Headers, client.Header{Key: name, Value: []byte(value)})
	}
	if !q.has(transactional) {
		_, err := c.Publisher(opts...).Publish(ctx, m)
		return err
	}
	tx, err := client.NewTransactionalPublisher(c, q.key, client.PublishWith(opts...)).Begin(ctx)
	if err != nil {
		return err
	}
	if _, err := tx.Publish(ctx, m); err != nil || q.failing == transactional {
		return errors.Join(err, tx.Abort(ctx))
	}
	return tx.Commit(ctx)
}

func (h *testNode) sendWithCommand(t *testing.T, q attempt) (bool, error) {
	var args []string
	input := pairValue
	for name, value := range q.pick(map[option]string{withKey: "--key", withPartition: "--partition", withHeader: "--header=color"}) {
		args = append(args, name+"="+value)
	}
	if q.has(withTombstone) {
		args = append(args, "--null", pairValue)
	}
	if q.has(withSecondKey) {
		args, input = append(args, "--key-separator", ":"), q.key+":"+input
	}
	if q.has(asFile) {
		file := filepath.Join(t.TempDir(), "value")
		succeed(t, os.WriteFile(file, []byte(input), 0o600))
		args = append(args, "--whole", file)
	}
	return h.runProduce(t, q, input, args)
}

func (h *testNode) sendJSONWithCommand(t *testing.T, q attempt) (bool, error) {
	args, line := []string{"--input-format", "json"}, map[string]any{"value": pairValue}
	for name, value := range q.pick(map[option]string{withKey: "key", withHeader: "headers"}) {
		line[name] = value
	}
	if q.has(withHeader) {
		line["headers"] = []map[string]any{{"key": "color", "value": line["headers"]}}
	}
	if q.has(withPartition) {
		args, line["partition"] = append(args, "--keep-partition"), q.partition
	}
	if q.has(withTimestamp) {
		line["timestamp"] = pairTime
	}
	if q.has(withTombstone) {
		line["value"] = nil
	}
	input, err := json.Marshal(line)
	succeed(t, err)
	return h.runProduce(t, q, string(input), args)
}

// runProduce adds the flags that don't depend on the format of the input.
func (h *testNode) runProduce(t *testing.T, q attempt, input string, args []string) (warned bool, _ error) {
	args = append([]string{"produce", q.topic, "--timeout", patience.String()}, args...)
	for name, value := range q.pick(map[option]string{
		withDueTime: "--deliver-at", withLeaderAcks: "--acks", ifEndOffset: "--if-end-offset", ifKeyOffset: "--if-key-offset",
		ifKeyAbsent: "--if-key-absent", compressed: "--compression",
	}) {
		args = append(args, name+"="+value)
	}
	if q.has(withDelay) {
		args = append(args, "--delay", pairDelay.String())
	}
	cmd := exec.CommandContext(t.Context(), program.Troupe(t), args...)
	cmd.Env, cmd.Stdin = []string{"TROUPE_BOOTSTRAP=" + h.node.KafkaAddr()}, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return false, fmt.Errorf("%w: %s", err, out)
	}
	return bytes.Contains(out, []byte("warning:")), nil
}
