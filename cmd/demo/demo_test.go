//go:build e2e

package demo

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/process"
)

// The demo would otherwise not exit after a Ctrl-C that comes just as it produces.
func TestProduceReturnsWhenTheWorkloadHasEnded(t *testing.T) {
	w := workload{Options: Options{Bootstrap: []string{process.Start(t).Bootstrap}}}
	for range 20 { // the client leaves the record in its buffer about every other time
		ctx, end := context.WithCancel(t.Context())
		cl, err := w.connect(ctx, "test", kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic(Orders), kgo.UnknownTopicRetries(-1),
			kgo.WithHooks(endAtLast(end)))
		if err == nil {
			err = produce(ctx, cl, kgo.StringRecord("first"))
		}
		if err != nil {
			t.Fatal(err)
		}
		hang := time.AfterFunc(2*time.Minute, cl.Close)
		if err = produce(ctx, cl, kgo.StringRecord("last")); !hang.Stop() {
			t.Fatalf("got %v only when the client was closed, want a return when the context ends", err)
		}
		cl.Close()
	}
}

// endAtLast is called when the last record is in the client's buffer, and not yet sent.
type endAtLast func()

func (end endAtLast) OnProduceRecordPartitioned(r *kgo.Record, _ int32) {
	if string(r.Value) == "last" {
		end()
	}
}
