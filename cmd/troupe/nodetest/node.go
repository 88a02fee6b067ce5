// Package nodetest starts a node in the process of a test, for commands to talk to. Only tests import it.
package nodetest

import (
	"context"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/cmd/node"
)

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute

// Serve starts a node that runs until the test ends, and returns its addresses. changes alter its options first.
func Serve(t *testing.T, changes ...func(*node.Options)) (kafka, http, nats string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	o := node.Options{
		ID: 1, Dir: t.TempDir(), Kafka: []node.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0"}}, HTTP: "127.0.0.1:0", NATS: "127.0.0.1:0",
		Static: map[string]string{"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "2",
			"transaction.state.log.num.partitions": "2"},
		Log: zerolog.New(logtest.Writer(t)).Level(zerolog.WarnLevel), Fatal: func(err error) { t.Errorf("fatal: %v", err) },
	}
	for _, change := range changes {
		change(&o)
	}
	n, err := node.Start(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
		defer cancel()
		if err := n.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	return n.KafkaAddr(), n.HTTPAddr(), n.NATSAddr()
}
