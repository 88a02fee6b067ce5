package streams_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client/streams"
)

func copyWith(f func(context.Context) error) *streams.Topology {
	return topologyOf("app", func(in textStream) {
		streams.Map(in, func(ctx context.Context, _, v string) (string, error) { return v, f(ctx) }).To(outTopic)
	})
}

func TestHungInstanceGivesUpItsTasks(t *testing.T) {
	inWorld(t, []string{"lines", "out"}, func(w world) {
		returns := make(chan struct{})
		a, stopA := w.start(copyWith(func(context.Context) error { <-returns; return nil }))
		_, stopB := w.start(copyThrough())
		w.publishBacklog("lines", 20, 1)
		for _, running := range []bool{true, false} {
			time.Sleep(7 * time.Second)
			got := a.Status().Tasks[0]
			if got.Running != running || !got.LagUnknown || !strings.Contains(got.WaitsFor, "offset 0 of lines") {
				w.Errorf("got %+v, want Running to be %v, an unknown lag, and the record", got, running)
			}
		}
		w.wantRecords("out", 20)
		close(returns)
		time.Sleep(time.Second)
		if got := a.Status().Tasks; len(got) != 2 || !got[0].Running {
			w.Errorf("got %+v after the function has returned, want two tasks that run", got)
		}
		w.must(errors.Join(stopA(), stopB()))
		w.wantRecords("out", 20)
		w.wantEvents(a, streams.EventHung, "", 1)
	})
}

func TestInterruptedRecordIsRepeatedWithMoreTime(t *testing.T) {
	for name, result := range map[string]error{"the function fails": context.Canceled, "it hides that": nil} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, []string{"lines", "out"}, func(w world) {
				w.publish("lines", "k=1", "k=2")
				finished := 0
				app, stop := w.start(copyWith(func(ctx context.Context) error {
					select {
					case <-ctx.Done():
						return result
					case <-time.After(3 * time.Second):
						finished++
						return nil
					}
				}), streams.SkipFailed(), streams.ProcessingTimeout(time.Second))
				time.Sleep(15 * time.Second)
				w.must(stop())
				if finished != 2 {
					w.Errorf("got %d finished calls, want 2", finished)
				}
				w.wantValues("out", "1", "2")
				w.wantEvents(app, streams.EventHung, "", 2)
			})
		})
	}
}

func TestSlowResultsOfOneRecordAreCommittedInParts(t *testing.T) {
	for name, steps := range map[string]func(in textStream) textStream{
		"windows": func(in textStream) textStream {
			finals := digest(in, "w", streams.Tumbling(time.Second).Grace(0))
			return streams.MapKey(finals, func(w streams.Windowed[string], _ string) string {
				return w.Key
			})
		},
		"timers": func(in textStream) textStream {
			return streams.Process(in, "p", echo).Filter(func(k, v string) bool { return k != v })
		},
		"records without a partner, before a pair": func(in textStream) textStream {
			others := in.Filter(func(_, v string) bool { return v != "right" })
			right := in.Filter(func(_, v string) bool { return v == "right" })
			return streams.LeftJoinStreams(others, right, "j", streams.Within(time.Minute, 0), withPartner)
		},
	} {
		for mode, opts := range map[string][]streams.Option{"": nil, ", watermarks": {watermarks}} {
			t.Run(name+mode, func(t *testing.T) {
				inWorld(t, []string{"out"}, func(w world) {
					w.create("lines", 1)
					for n := range 30 {
						w.publishAt("lines", fmt.Sprint("k", n), fmt.Sprint("k", n), 1)
					}
					w.publishAt("lines", "pair", "right", 50_000)
					w.publishAt("lines", "pair", "left", 100_000)
					_, stop := w.start(topologyOf("app", func(in textStream) {
						steps(in).Filter(func(k, _ string) bool { time.Sleep(time.Second); return k[0] == 'k' }).To(outTopic)
					}), opts...)
					time.Sleep(70 * time.Second)
					w.must(stop())
					w.wantRecords("out", 30)
				})
			})
		}
	}
}
