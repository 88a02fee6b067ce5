package node

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
)

func TestStaleNodeServesNoClientUntilItIsConfirmed(t *testing.T) {
	t.Parallel()
	o := options(t, t.TempDir())
	o.NATS, o.NATSLogin = "127.0.0.1:0", LoginRequired
	o.Static = map[string]string{"authorizer.mode": "on", "super.users": "User:ANONYMOUS;User:ann",
		"authorizer.max.staleness.ms": "3600000"}
	s := &secured{T: t, node: start(t, o)}
	s.admin = kadm.NewClient(client(t, s.node))
	s.setPassword("ann", "ann")
	createTopic(t, s.node, "orders", 1)
	get := func(path, accept string) *http.Response {
		q, _ := http.NewRequestWithContext(t.Context(), "GET", "http://"+s.node.HTTPAddr()+path, nil)
		q.Header.Set("Accept", accept)
		response, err := (&http.Client{Timeout: patience}).Do(q)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	askKafka := func() error {
		_, err := client(t, s.node, kgo.RequestRetries(0)).SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest())
		return err
	}
	kafka, err := net.Dial("tcp", s.node.KafkaAddrs()["PLAINTEXT"])
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	if err := askKafka(); err != nil { // so the earlier connection is accepted
		t.Fatal(err)
	}
	ann, stream := s.connect("ann"), get("/events/orders", "text/event-stream")

	stopped := make(chan struct{})
	s.node.actors.system.Stop(s.node.actors.controller, func() { close(stopped) }) // it would confirm the node
	<-stopped
	s.node.authority.Confirm(time.Now().Add(-time.Hour))

	poll.Within(s, patience, func() error { return poll.Want(ann.IsClosed(), "the NATS client is still there") })
	_ = kafka.SetReadDeadline(time.Now().Add(patience))
	if _, err := kafka.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("an open Kafka connection: got %v, want its end", err)
	}
	if events, err := io.ReadAll(stream.Body); err != nil || !strings.Contains(string(events), "50003") {
		t.Errorf("a stream of events: got %s, %v, want its end with the retriable error 50003", events, err)
	}
	if err := askKafka(); err == nil {
		t.Error("a new Kafka connection: got a response, want none")
	}
	_, err = nats.Connect(s.node.NATSAddr(), nats.UserInfo("ann", "ann"), nats.Timeout(patience))
	if err == nil || errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("a new NATS connection: got %v, want its end without a verdict on the credentials", err)
	}
	for path, want := range map[string]int{
		"/topics": 503, "/subjects": 503, "/console/api/topics": 503, "/admin/nodes": 503, "/readyz": 503, "/healthz": 200, "/metrics": 200,
	} {
		if got := get(path, "*/*").StatusCode; got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}

	s.node.authority.Confirm(time.Now())
	s.connect("ann")
	if err, status := askKafka(), get("/topics", "*/*").StatusCode; err != nil || status != 200 {
		t.Errorf("once it is confirmed: got %v over Kafka and %d over HTTP, want both served", err, status)
	}
}
