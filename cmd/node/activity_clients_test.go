package node

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
)

// crowd runs clients of a node. They ignore errors: a test waits for what they achieve.
type crowd struct {
	*testing.T
	kafka, nats, http string
}

func crowdAt(t *testing.T, n *Node) crowd { return crowd{t, n.KafkaAddr(), n.NATSAddr(), n.HTTPAddr()} }

// repeat calls f with pauses, until stop is called or the test ends.
func (c crowd) repeat(pause time.Duration, f func(i int)) (stop func()) {
	ctx, stop := context.WithCancel(c.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			f(i)
			clock.Sleep(ctx, clock.System(), pause)
		}
	})
	c.Cleanup(running.Wait)
	return stop
}

// caller is a client of any protocol. It commits for a group that has its name.
type caller struct {
	produce func(topic, key string, records int)
	commit  func(offset int)
	close   func()
}

func (c crowd) dialKafka(name string, idempotent bool) caller {
	opts := []kgo.Opt{kgo.SeedBrokers(c.kafka), kgo.ClientID(name), kgo.ProducerBatchCompression(kgo.NoCompression())}
	if !idempotent {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	cl, _ := kgo.NewClient(opts...) // the options are valid
	return caller{close: cl.Close, produce: func(topic, key string, records int) {
		var all []*kgo.Record
		for range records {
			all = append(all, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("v")})
		}
		cl.ProduceSync(c.Context(), all...)
	}, commit: func(offset int) {
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, int64(offset), -1)
		_, _ = kadm.NewClient(cl).CommitOffsets(c.Context(), name, offsets)
	}}
}

const oneOffset = `{"offsets":[{"topic":"orders","partition":0,"offset":%d}]}`

func (c crowd) dialNATS(name string, idempotent bool) caller {
	conn, err := nats.Connect(c.nats, nats.Name(name), nats.Timeout(patience))
	if err != nil {
		return caller{func(string, string, int) {}, func(int) {}, func() {}}
	}
	if idempotent {
		_, _ = conn.Request("troupe.admin.init-producer-id", nil, patience)
	}
	return caller{close: conn.Close, produce: func(topic, key string, records int) {
		m := &nats.Msg{Subject: "troupe." + topic, Header: nats.Header{"Troupe-Key": {key}}, Data: []byte("v"), Reply: conn.NewRespInbox()}
		for range records - 1 {
			_ = conn.PublishMsg(m)
		}
		_, _ = conn.RequestMsg(m, patience)
	}, commit: func(offset int) {
		_, _ = conn.Request("troupe.group."+name+".commit", fmt.Appendf(nil, oneOffset, offset), patience)
	}}
}

func (c crowd) dialHTTP(name string, _ bool) caller {
	transport, hasConsumer := &http.Transport{}, false
	post := func(path, format, body string) bool {
		q, _ := http.NewRequestWithContext(c.Context(), http.MethodPost, "http://"+c.http+path, strings.NewReader(body))
		q.Header = http.Header{"User-Agent": {name}, "Content-Type": {"application/vnd.kafka." + format + "v2+json"}}
		resp, err := transport.RoundTrip(q)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.StatusCode == http.StatusOK
	}
	return caller{close: transport.CloseIdleConnections, produce: func(topic, key string, records int) {
		post("/topics/"+topic, "json.", `{"records":[`+strings.Repeat(`,{"key":"`+key+`","value":1}`, records)[1:]+`]}`)
	}, commit: func(offset int) {
		hasConsumer = hasConsumer || post("/consumers/"+name, "", `{"name":"c"}`)
		post("/consumers/"+name+"/instances/c/offsets", "", fmt.Sprintf(oneOffset, offset))
	}}
}

func (c crowd) protocols() map[string]func(name string, idempotent bool) caller {
	return map[string]func(string, bool) caller{"kafka": c.dialKafka, "nats": c.dialNATS, "http": c.dialHTTP}
}
