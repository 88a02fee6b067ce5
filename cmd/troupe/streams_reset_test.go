package main

import (
	"context"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/poll"
)

// runEarnings starts an application that counts the trips of known drivers, and waits until it has committed one.
func (test *txnTest) runEarnings() (stop func()) {
	c, err := client.Connect(test.ctx, "kafka://"+test.env["TROUPE_BOOTSTRAP"])
	if err != nil {
		test.Fatal(err)
	}
	text := func(name string) serde.Topic[string, string] {
		return serde.Topic[string, string]{Name: name, Key: serde.String(), Value: serde.String()}
	}
	t := streams.NewTopology("earnings")
	streams.Count(streams.Join(streams.From(t, text("trips")), streams.TableFrom(t, "drivers", text("drivers")),
		func(_ context.Context, _, trip, _ string) (string, error) { return trip, nil }), "count")
	app, ended := streams.New(c, t), make(chan error, 1)
	ctx, cancel := context.WithCancel(test.ctx)
	go func() { ended <- app.Run(ctx) }()
	poll.Until(test.T, "a committed trip", func() bool {
		return app.Status().Counts[streams.Event{Name: streams.EventProcessed, Step: "trips"}] > 0
	})
	return func() {
		defer c.Close()
		cancel()
		if err := <-ended; err != nil {
			test.Errorf("got %v from the application, want no error", err)
		}
	}
}

func TestStreamsResetShowsItsPlanAndNeedsAConfirmationForACompactedTable(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "topic create trips earnings-other-changelog -p 1", "created")
	test.want("", "topic create drivers -p 1 --set cleanup.policy=compact", "created")
	test.want("car\n", "produce drivers --key ann", "produced")
	test.want("trip\n", "produce trips --key ann", "produced")
	test.want("", "streams reset earnings --to start", "group earnings does not exist", "exit 1")
	test.want("", "streams reset earnings --to 5", "invalid --to", "exit 2")
	stop := test.runEarnings()
	test.want("", "streams reset earnings --to start", "has instances that run", "nothing was changed")
	test.want("", "streams reset earnings --to start --execute --accept-loss", "stop all its instances", "exit 1")
	stop()
	test.want("", "streams reset earnings --to end --execute", "table drivers is compacted", "add --accept-loss", "exit 1")
	test.want("", "streams reset earnings --to end", "drivers  0          table    1     0\n", "trips    0          stream   1     1\n",
		"would delete earnings-count-changelog\n")
	test.want("", "streams reset earnings --to start --execute --accept-loss --json", `"executed": true`, `"earnings-drivers-changelog"`)
	test.want("", "topic describe earnings-count-changelog", "exit 1")
	test.want("", "topic list", "earnings-other-changelog")
	test.runEarnings()()
	test.want("", "group reset earnings --to end --execute", "trips")
	test.want("", "streams reset earnings --to start --execute", "don't say what the application is", "exit 1")
}
