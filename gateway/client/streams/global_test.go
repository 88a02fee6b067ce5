package streams_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

func TestGlobalTableHasTheLatestRowsAfterPartitionsWereAdded(t *testing.T) {
	inWorld(t, []string{"lines", "items"}, func(w world) {
		topology := topologyOf("app", func(textStream) {})
		items := streams.Global(topology, "items", textTopic("items"))
		const keys, deleted = 3000, 3 // each third key is deleted in the end
		write := func(version string) {
			p := w.Publisher()
			for n := range keys {
				m := client.Message{Topic: "items", Key: fmt.Append(nil, n), Value: []byte(version)}
				if version == "last" && n%deleted == 0 {
					m.Value = nil
				}
				p.PublishAsync(w.Context(), m)
			}
			w.must(p.Flush(w.Context()))
		}
		wantLatest := func(app *streams.App) {
			w.Helper()
			rows := map[string]int{}
			for row, err := range streams.All(w.Context(), app, items) {
				w.must(err)
				rows[row.Value]++
			}
			if want := keys - keys/deleted; rows["last"] != want || len(rows) != 1 {
				w.Errorf("got rows with these values: %v, want only %d of the last version", rows, want)
			}
		}
		running, stop := w.start(topology)
		write("first")
		for n, version := range []string{"second", "last"} {
			w.must(w.Admin().AddPartitions(w.Context(), "items", int32(7+4*n)))
			time.Sleep(time.Minute)
			write(version)
		}
		time.Sleep(time.Minute)
		wantLatest(running)
		w.must(stop())
		restarted, stop := w.start(topology)
		wantLatest(restarted)
		w.must(stop())
	})
}
