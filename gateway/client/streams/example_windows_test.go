package streams_test

import (
	"fmt"
	"log"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// This counts the clicks of each user per minute. In production, streams.New(c, t).Run(ctx) takes the place of the Driver.
func ExampleCountWindows() {
	clicks := serde.Topic[string, string]{Name: "clicks", Key: serde.String(), Value: serde.String()}
	counts := serde.Topic[streams.Windowed[string], int64]{Name: "counts", Key: streams.WindowKeys(serde.String()), Value: serde.Int64()}

	t := streams.NewTopology("clicks-per-minute")
	streams.CountWindows(streams.From(t, clicks), "count", streams.Tumbling(time.Minute).Grace(10*time.Second).Final()).To(counts)

	d, err := streams.NewDriver(t)
	if err != nil {
		log.Fatal(err)
	}
	// 50 is out of order, but within the grace period. 70 closes the first minute, so 55 is late.
	for _, second := range []int64{10, 65, 50, 70, 55, 130} {
		if err := streams.Send(d, clicks, "ann", "/home", time.Unix(second, 0)); err != nil {
			log.Fatal(err)
		}
	}
	results, err := streams.Output(d, counts)
	if err != nil {
		log.Fatal(err)
	}
	for _, r := range results {
		fmt.Println(r.Key.Key, r.Key.Start.UTC().Format(time.TimeOnly), r.Value)
	}
	fmt.Println("late:", d.Counts()[streams.Event{Name: streams.EventLate, Step: "count"}])
	// Output:
	// ann 00:00:00 2
	// ann 00:01:00 2
	// late: 1
}
