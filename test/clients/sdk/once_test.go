package sdk

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/client"
)

func aMessageIDTakesEffectOrFails(t *testing.T, w *world) {
	c, restarted := w.connect(), w.connect()
	topic := w.topic(c, 3)
	if w.is("apache") {
		_, _, err := client.PublishOnce(w.ctx(), c, "row-1", message(topic, "x"))
		w.failsWith("a broker without ids", err, kerr.UnsupportedVersion)
		same(t, "the messages", w.read(c, topic), []string{})
		return
	}
	headers := []client.Header{{Key: "z", Value: []byte("a\r\nb")}, {Key: "Troupe-Key"}, {Key: "a", Value: []byte{}}}
	all := map[string]client.Message{
		"row 1: ä": {Key: []byte("ann"), Value: []byte("x"), Headers: headers}, "no key": {Value: []byte{}}, "null": {Key: []byte{}},
		"large": {Value: make([]byte, 400_000)},
	}
	for id, m := range all {
		m.Topic, m.Time = topic, time.UnixMilli(time.Now().UnixMilli())
		first, firstIsDuplicate, err := client.PublishOnce(w.ctx(), c, id, m)
		w.must(err)
		second, duplicate, err := client.PublishOnce(w.ctx(), restarted, id, m)
		w.must(err)
		same(t, id+": the duplicates and the second ack", []any{firstIsDuplicate, duplicate, second}, []any{false, true, first})
		m.Partition, m.Offset = first.Partition, first.Offset
		all[id] = m
	}
	for _, id := range []string{"", " a", "a\r\nTroupe-Key: b", strings.Repeat("x", 256)} {
		_, _, err := client.PublishOnce(w.ctx(), c, id, message(topic, "x"))
		w.failsWith("an invalid id", err, client.ErrOption)
	}
	stored := 0
	for m, err := range c.Consumer(topic, client.UntilEnd()).Messages(w.ctx()) {
		w.must(err)
		id, _ := m.Header("Nats-Msg-Id")
		others := slices.DeleteFunc(m.Headers, func(h client.Header) bool { return h.Key == "Nats-Msg-Id" })
		m.Headers = append([]client.Header(nil), others...)
		same(t, "the stored message", m, all[string(id)])
		stored++
	}
	same(t, "the number of messages", stored, len(all))

	w.create(c, topic+".plain", client.TopicConfig{Partitions: 1, Configs: map[string]string{"message.id.window.count": "0"}})
	for name, want := range map[string]error{
		topic + ".plain": kerr.PolicyViolation, topic + ".missing": client.ErrUnknownTopic, w.pickyTopic(c): client.ErrTooLarge,
	} {
		_, _, err := client.PublishOnce(w.ctx(), c, "row-1", oversized(name))
		w.failsWith(name, err, want)
	}
}

func anIDInAHeaderIsStoredWithOneWarning(t *testing.T, w *world) {
	var log journal
	c := w.connect(client.WithLogger(log.logger()))
	m, p := message(w.topic(c, 1), "x"), c.Publisher()
	m.Headers = []client.Header{{Key: "Nats-Msg-Id", Value: []byte("row-1")}}
	for want := range int64(2) {
		ack, err := p.Publish(w.ctx(), m)
		w.must(err)
		same(t, "the offset", ack.Offset, want)
	}
	same(t, "the warnings", strings.Count(strings.Join(log.all(), ""), "use PublishOnce"), 1)
}
