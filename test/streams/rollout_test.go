//go:build e2e

package streams

import (
	"context"
	"log"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/poll"
)

// rollOutAndReset takes an application through the steps that depend on what a broker says about a group and its members.
func rollOutAndReset(t *testing.T, c client.Client) {
	for _, topic := range []string{"visits", "visited"} {
		must(t, c.Admin().CreateTopic(t.Context(), topic, client.TopicConfig{Partitions: 1}))
	}
	start := func(steps ...string) (app *streams.App, stop func() error) {
		topology := streams.NewTopology("visitors")
		visits := streams.From(topology, text("visits"))
		sprint(streams.Count(visits, "n").Updates()).To(text("visited"))
		for _, step := range steps {
			streams.Count(visits, step)
		}
		ctx, cancel := context.WithCancel(t.Context())
		app, ended := streams.New(c, topology), make(chan error, 1)
		go func() {
			err := app.Run(ctx)
			if err != nil { // a wait for results would not show it
				log.Printf("an instance of visitors has ended: %v", err)
			}
			ended <- err
		}()
		poll.Until(t, "an instance that is ready or has failed", func() bool { return app.Status().Ready || len(ended) > 0 })
		return app, func() error { cancel(); return <-ended }
	}
	want := results{}
	visit := func(counts ...string) {
		_, err := c.Publisher().Publish(t.Context(), client.Message{Topic: "visits", Key: []byte("ann"), Value: []byte("/")})
		must(t, err)
		for _, count := range counts {
			want.add("visited", "ann", count)
		}
		must(t, want.await(t.Context(), c, "visited"))
	}
	_, stopOld := start()
	visit("1")
	next, stopNext := start("more")
	visit("2")
	if got := next.Status(); len(got.Tasks) > 0 || !strings.Contains(got.WaitsFor, "another topology") {
		t.Errorf("got %+v at the new instance, want it to wait for the old one", got)
	}
	must(t, stopOld())
	visit("3")
	must(t, stopNext())

	var plan *streams.ResetPlan
	poll.Until(t, "a plan with the new step", func() bool {
		var err error
		plan, err = streams.PlanReset(t.Context(), c, "visitors", client.Earliest())
		must(t, err)
		return len(plan.Delete) == 3
	})
	poll.Until(t, "offsets that are set back", func() bool {
		return client.SetGroupOffsets(t.Context(), c, "visitors", map[client.TopicPartition]int64{{Topic: "visits"}: 1}) == nil
	})
	_, stop := start("more")
	if err := stop(); err == nil || !strings.Contains(err.Error(), "visits,0,3") {
		t.Errorf("got %v, want an error with the offset of the state", err)
	}
	must(t, plan.Execute(t.Context()))
	_, stop = start()
	visit("1", "2", "3", "4")
	must(t, stop())
}
