package streams_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// publishBacklog publishes a record for every step of seconds before end. Its value is the second, and its key differs from that.
func (w world) publishBacklog(topic string, end, step int) {
	p := w.Publisher()
	for n := 0; n < end; n += step {
		p.PublishAsync(w.Context(), client.Message{Topic: topic, Key: fmt.Append(nil, topic, n), Value: fmt.Append(nil, n),
			Time: time.Unix(int64(n), 0)})
	}
}

func byValue(s textStream, step string) textStream {
	return streams.Rekey(s, step, serde.String(), func(_, v string) string { return v })
}

func (w world) wantEvents(app *streams.App, name, step string, want int64) {
	w.Helper()
	if got := app.Status().Counts[streams.Event{Name: name, Step: step}]; got != want {
		w.Errorf("got %d events %q of %s, want %d", got, name, step, want)
	}
}

func TestRepartitioningWaitsForTasksThatRestore(t *testing.T) {
	inWorld(t, []string{"lines"}, func(w world) {
		topology := topologyOf("app", func(in textStream) {
			streams.Count(in, "all")
			streams.CountWindows(byValue(in, "moved"), "n", streams.Tumbling(time.Second))
		})
		w.run(topology)
		delaysRestoring := w.beginWith(client.Message{Topic: "app-all-changelog", Key: []byte("k")})
		w.publishBacklog("lines", 100, 1)
		app, stop := w.start(topology)
		w.must(delaysRestoring.Abort(w.Context()))
		time.Sleep(time.Second)
		w.must(stop())
		w.wantEvents(app, streams.EventProcessed, "app-moved-repartition", 100)
		w.wantEvents(app, streams.EventLate, "n", 0)
	})
}
