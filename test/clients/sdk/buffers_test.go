package sdk

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

func contentOf(m client.Message) string { return fmt.Sprintf("%q=%q %q", m.Key, m.Value, m.Headers) }

// overwrite changes everything that a message refers to.
func overwrite(m client.Message) {
	clear(m.Key)
	clear(m.Value)
	for _, h := range m.Headers {
		clear(h.Value)
	}
	clear(m.Headers)
}

// An application may reuse the buffers that it has published, and change those that it has read.
func changingAMessageDoesNotChangeTheLog(t *testing.T, w *world) {
	c, ctx := w.connect(quiet), w.ctx()
	topic := w.queue(c, nil)
	w.must(c.Admin().SetTopicConfigs(ctx, topic, map[string]string{"conditional.writes": "key"}))
	original := func() client.Message {
		return client.Message{Topic: topic, Key: []byte("ann"), Value: []byte("100"),
			Headers: []client.Header{{Key: "currency", Value: []byte("EUR")}, {Key: "empty", Value: []byte{}}}}
	}
	want := contentOf(original())
	checkLog := func(after string) {
		for m, err := range c.Consumer(topic, client.From(client.Earliest()), client.UntilEnd()).Messages(ctx) {
			w.must(err)
			m.Headers = slices.DeleteFunc(m.Headers, func(h client.Header) bool { return h.Key == "Nats-Msg-Id" })
			if got := contentOf(m); got != want {
				t.Fatalf("offset %d after %s: got %s, want %s", m.Offset, after, got, want)
			}
		}
	}

	for way, publish := range map[string]func(client.Message) error{
		"Publish":     func(m client.Message) error { return errorOf(c.Publisher().Publish(ctx, m)) },
		"PublishOnce": func(m client.Message) error { _, _, err := client.PublishOnce(ctx, c, "id", m); return err },
		"PublishIf": func(m client.Message) error {
			ends, err := c.Admin().Offsets(ctx, topic, client.Latest())
			w.must(err)
			return errorOf(client.PublishIf(ctx, c, client.EndOffsetIs(ends[0]), m))
		},
	} {
		m := original()
		w.must(publish(m))
		overwrite(m)
		checkLog(way)
	}

	first := func(messages func(func(client.Message, error) bool)) (m client.Message, err error) {
		for m, err = range messages {
			break
		}
		return m, err
	}
	for way, read := range map[string]func() (client.Message, error){
		"Lookup": func() (client.Message, error) { return client.Lookup(ctx, c, topic, []byte("ann")) },
		"Consumer": func() (client.Message, error) {
			return first(c.Consumer(topic, client.From(client.Earliest())).Messages(ctx))
		},
		"Group": func() (client.Message, error) { return first(c.Group("group."+topic, []string{topic}).Messages(ctx)) },
		"RunWorker": func() (client.Message, error) {
			jobs := make(chan client.Message, 3)
			stop := w.work(topic, func(_ context.Context, job client.Job) error { jobs <- job.Message; return nil })
			return <-jobs, stop()
		},
	} {
		m, err := read()
		w.must(err)
		overwrite(m)
		checkLog(way)
	}
}

func errorOf[T any](_ T, err error) error { return err }
