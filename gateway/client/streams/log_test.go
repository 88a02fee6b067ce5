package streams_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

// withoutLogger runs a test whose log is the default one.
func withoutLogger(t *testing.T, test func(w world)) {
	defer slog.SetDefault(slog.Default())
	synctest.Test(t, func(t *testing.T) {
		w := world{t, client.NewMemory().Connect(), &strings.Builder{}}
		defer w.Close()
		slog.SetDefault(slog.New(slog.NewTextHandler(w.log, nil)))
		w.create("lines", 1)
		w.create("out", 1)
		test(w)
	})
}

func TestSkippedRecordsReachTheDefaultLogAtALimitedRate(t *testing.T) {
	withoutLogger(t, func(w world) {
		_, stop := w.start(copyWith(func(context.Context) error { return errors.New("no such customer") }), streams.SkipFailed())
		w.publish("lines", slices.Repeat([]string{"k=v"}, 99)...)
		time.Sleep(time.Minute)
		w.publish("lines", slices.Repeat([]string{"k=v"}, 12)...)
		w.must(errors.Join(stop(), w.Close()))
		w.wantLogged("no such customer", 20)
		w.wantLogged("omitted=89 ", 1)
		w.wantLogged("omitted=2 ", 1)
	})
}

func TestARepeatedTransactionReachesTheDefaultLog(t *testing.T) {
	withoutLogger(t, func(w world) {
		w.publish("lines", "k=v")
		delay := 9500 * time.Millisecond
		_, stop := w.start(topologyOf("app", func(in textStream) {
			in.To(outTopic)
			in.Filter(func(_, _ string) bool { time.Sleep(delay); delay = 0; return true }).To(outTopic)
		}))
		time.Sleep(time.Minute)
		w.must(stop())
		w.wantLogged("raise TransactionTimeout", 1)
		w.wantLogged("goes back to its last commit", 1)
	})
}
