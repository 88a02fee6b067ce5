// This program is built against the last release's SDK. It is an instance of the application that pages in released_test.go builds, and
// runs until SIGTERM, or until it has read a click with the key "stop".
//
//	released_pages [-watermarks IDLE_TIMEOUT] URL
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os/signal"
	"syscall"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func main() {
	idleTimeout := flag.Duration("watermarks", 0, "the idle timeout of the option Watermarks, or 0 to run without it")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	fmt.Println("ready")

	t := streams.NewTopology("pages")
	clicks := streams.From(t, serde.Topic[string, string]{Name: "clicks", Key: serde.String(), Value: serde.String()})
	byPage := streams.Rekey(clicks, "by-page", serde.String(), func(user, page string) string {
		if user == "stop" {
			stop()
		}
		return page
	})
	counts := streams.CountWindows(byPage, "count", streams.Tumbling(time.Minute).Grace(10*time.Second).Final()).Updates()
	named := streams.MapKey(counts, func(w streams.Windowed[string], _ int64) string { return fmt.Sprint(w.Key, "@", w.Start.UnixMilli()) })
	streams.Map(named, func(_ context.Context, _ string, n int64) (string, error) { return fmt.Sprint(n), nil }).
		To(serde.Topic[string, string]{Name: "views", Key: serde.String(), Value: serde.String()})

	c, err := client.Connect(ctx, flag.Arg(0), client.WithTimeout(2*time.Minute), client.WithName("released"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	var opts []streams.Option
	if *idleTimeout > 0 {
		opts = append(opts, streams.Watermarks(*idleTimeout))
	}
	if err := streams.New(c, t, opts...).Run(ctx); err != nil {
		log.Fatal(err)
	}
}
