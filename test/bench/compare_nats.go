package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

const natsUser, natsPassword = "bench", "a-password-for-a-benchmark"

// natsAuthentication returns the flags of a node whose NATS clients must authenticate.
func natsAuthentication(dir string) (flags []string, _ error) {
	users := filepath.Join(dir, "users")
	flags = []string{"--nats-auth", "on", "--users", users, "--peer-tls", "off"}
	return flags, os.WriteFile(users, []byte(natsUser+":"+natsPassword+"\n"), 0o600)
}

func (t trial) connectNATS() (*nats.Conn, error) {
	return nats.Connect(t.cluster.NATS[0], nats.UserInfo(natsUser, natsPassword), nats.Timeout(time.Minute))
}

// publishOverNATS publishes single messages with JetStream's client, which has 4,000 in flight.
func (t trial) publishOverNATS(ctx context.Context, records int) (float64, []figure, error) {
	conn, err := t.connectNATS()
	if err != nil {
		return 0, nil, err
	}
	defer conn.Close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	js, err := jetstream.New(conn, jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *nats.Msg, err error) { fail(err) }))
	for i := 0; i < records && err == nil; i++ {
		_, err = js.PublishAsync("troupe."+t.topic, view(i), jetstream.WithStallWait(time.Minute))
	}
	if err != nil {
		return 0, nil, err
	}
	select {
	case <-js.PublishAsyncComplete():
	case <-ctx.Done():
	}
	return 0, nil, context.Cause(ctx)
}

// fetchOverNATS reads the partitions in turns, with a message for each record.
func (t trial) fetchOverNATS(ctx context.Context, records int) (float64, []figure, error) {
	conn, err := t.connectNATS()
	if err != nil {
		return 0, nil, err
	}
	defer conn.Close()
	inbox, err := conn.SubscribeSync(nats.NewInbox())
	var next [featurePartitions]int
	for turn, got := 0, 0; got < records && err == nil; turn++ {
		p := turn % len(next)
		err = conn.PublishRequest(fmt.Sprintf("troupe.fetch.%s.p%d", t.topic, p), inbox.Subject,
			fmt.Appendf(nil, `{"offset":%d,"max_records":1000}`, next[p]))
		for err == nil {
			var m *nats.Msg
			if m, err = inbox.NextMsgWithContext(ctx); err != nil || m.Header.Get(protocol.StatusHeader) != "" {
				break
			}
			next[p], got = next[p]+1, got+1
		}
	}
	return 0, nil, err
}
