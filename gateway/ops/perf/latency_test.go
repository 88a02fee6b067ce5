package perf

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestLateCallsKeepTheirIntendedTimes(t *testing.T) {
	for _, c := range []struct {
		rate, calls int
		apart       time.Duration // the first and the last call
	}{{1000, 20, 19 * time.Millisecond}, {12_500, 250, 99 * minStep}, {30, 1, 0}} {
		var dues []time.Time
		err := Pace(t.Context(), c.rate, 20*time.Millisecond, func(due time.Time) error {
			if dues = append(dues, due); len(dues) == 1 {
				time.Sleep(30 * time.Millisecond)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if apart := dues[len(dues)-1].Sub(dues[0]); len(dues) != c.calls || apart != c.apart {
			t.Errorf("%d/s: got %d calls within %s, want %d within %s", c.rate, len(dues), apart, c.calls, c.apart)
		}
	}
}

func TestLatencyFailsUnlessEachRecordArrives(t *testing.T) {
	for _, c := range []struct {
		name            string
		acked           int64
		received        []time.Duration // the send times
		failed, missing int64
		want            string
	}{
		{"all arrive", 3, []time.Duration{1, 2, 3}, 0, 0, ""},
		{"a duplicate hides no loss", 3, []time.Duration{1, 1, 3}, 0, 1, "1 of the acknowledged records are missing"},
		{"acknowledgements stop", 1, []time.Duration{1}, 2, 0, "2 of the records failed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &probe{Latency: Latency{Load: Load{Consumers: 1, Timeout: time.Minute}}}
			ctx, fail := context.WithCancelCause(t.Context())
			defer fail(nil)
			p.fail = fail
			var r Result
			err := p.phase(ctx, &r, func() error {
				p.tally.Load().sent.Store(3)
				p.tally.Load().acked.Store(c.acked)
				latest := map[int32]time.Duration{}
				for _, sent := range c.received {
					value := make([]byte, MinRecordSize)
					stamp{sent: sent}.put(value)
					p.receive(&kgo.Record{Value: value}, time.Second, latest)
				}
				if c.acked < 3 {
					<-ctx.Done() // as Flush does
				}
				return nil
			})
			if r.Failed != c.failed || r.Missing != c.missing || (err == nil) != (c.want == "") ||
				err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %d failed, %d missing and %v, want %d, %d and %q", c.name, r.Failed, r.Missing, err, c.failed, c.missing,
					c.want)
			}
		})
	}
}

func TestLatencyNamesWhatLimitedIt(t *testing.T) {
	for _, c := range []struct {
		name            string
		cores, delay    float64
		backedUp, quota bool
		client          bool
		want            string
	}{
		{"nothing", 0.3, 0.2, false, false, false, ""},
		{"the client's CPU", 1.9, 0.2, false, false, true, "1.9 of the 2 cores"},
		{"a late client", 0.3, 8, false, false, true, "sent records late"},
		{"a cluster that makes the client wait", 0.3, 8, true, false, false, "backlog"},
		{"a quota", 0.3, 0.2, false, true, false, "quota"},
	} {
		l := Latency{Load: Load{Duration: time.Second}, Rate: 1000}
		r := LatencyResult{Result: Result{Seconds: 1, Acknowledged: 1000, ClientCores: c.cores},
			EndToEnd: Summary{Count: 1000, P50: 1, P99: 10}, SendDelay: Summary{P50: 0.1, P99: c.delay}}
		r.complete(l.Load, 2, c.quota)
		r.judge(l, c.backedUp)
		checkWarning(t, c.name, r.Result, c.client, c.want)
	}
}

func checkWarning(t *testing.T, name string, r Result, client bool, want string) {
	t.Helper()
	if got := strings.Join(r.Warnings, "\n"); r.ClientLimited != client || (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q and client limited %t, want %q and %t", name, got, r.ClientLimited, want, client)
	}
}
