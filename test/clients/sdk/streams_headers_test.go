package sdk

import (
	"context"
	"fmt"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// A hook gives each input its key and value as a header, since only a Kafka producer can store a due time in an ordinary topic.
func streamsPassOnOnlyTheHeadersThatAnOutputTakes(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults(), quiet, client.WithHooks(client.Hooks{
		Receive: func(ctx context.Context, m *client.Message) (context.Context, func(error)) {
			if len(m.Headers) == 1 {
				m.Headers[0] = client.Header{Key: string(m.Key), Value: m.Value}
			}
			return ctx, nil
		}}))
	reader := w.connect(client.WithSafeDefaults())
	in, plain, letters := w.topic(c, 1), w.topic(c, 1), w.topic(c, 1)
	delaying, staging := in+".delaying", in+".staging"
	w.create(c, delaying, client.TopicConfig{Partitions: 1, Configs: map[string]string{"troupe.delay.source": staging}})
	w.create(c, staging, client.TopicConfig{Partitions: 1, Configs: map[string]string{"troupe.delay.target": delaying}})
	p := c.Publisher()
	for _, pair := range []string{"troupe-delay-ms=3600000", "troupe-delay-ms=soon", "troupe-if-key-absent=true", "own=last"} {
		m := message(in, pair)
		m.Headers = []client.Header{{Key: "replaced"}}
		_, err := p.Publish(w.ctx(), m)
		w.must(err)
	}
	text := func(name string) serde.Topic[string, string] {
		return serde.Topic[string, string]{Name: name, Key: serde.String(), Value: serde.String()}
	}
	topology := streams.NewTopology("app-" + in)
	records := streams.From(topology, text(in))
	records.To(text(plain))
	records.Repartition("moved").To(text(delaying))
	app := w.start(streams.New(c, topology, streams.DeadLetters(letters)).Run)
	for topic, want := range map[string][]string{
		plain:    {"3600000: 0", "soon: 0", "true: 0", "last: 1"},
		delaying: {"true: 0", "last: 1"},
		staging:  {"3600000: 1"},
		letters:  {"soon: 6"},
	} {
		w.awaitCommitted(reader, topic, len(want))
		var got []string
		for m, err := range reader.Consumer(topic, client.UntilEnd()).Messages(w.ctx()) {
			w.must(err)
			got = append(got, fmt.Sprintf("%s: %d", m.Value, len(m.Headers)))
		}
		same(t, "the values and their numbers of headers in "+topic, got, want)
	}
	w.must(app.stop())
}
