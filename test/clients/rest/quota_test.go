//go:build e2e

package rest

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// limit gives all clients a quota.
func limit(t *testing.T, c *cluster.Cluster, quota string, bytesPerSecond float64) {
	t.Helper()
	limitEntity(t, c, kadm.ClientQuotaEntityComponent{Type: "client-id"}, quota, bytesPerSecond)
}

func limitEntity(t *testing.T, c *cluster.Cluster, of kadm.ClientQuotaEntityComponent, quota string, bytesPerSecond float64,
	options ...kgo.Opt) {
	t.Helper()
	k, err := franz.NewClient(append(options, kgo.SeedBrokers(c.Bootstrap()...))...)
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	if _, err := kadm.NewClient(k).AlterClientQuotas(context.Background(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{of},
		Ops:    []kadm.AlterClientQuotaOp{{Key: quota, Value: bytesPerSecond}},
	}}); err != nil {
		t.Fatal(err)
	}
}

func TestClientsThatHaveUsedUpTheirQuotaAreAskedToWait(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	limit(t, c, "producer_byte_rate", 100)
	h := call(t, c.Node(1))
	body := `{"records":[{"value":"` + strings.Repeat("x", 100_000) + `"}]}`
	for until := time.Now().Add(time.Minute); time.Now().Before(until); {
		if a := h.send("POST", "/topics/t", body, "Content-Type", typeJSON); a.status == http.StatusTooManyRequests {
			if a.header.Get("Retry-After") == "" {
				t.Errorf("got %v, want the header Retry-After", a.header)
			}
			return
		}
	}
	t.Error("100 kB were published again and again, and the quota is 100 bytes a second")
}

// Each partition has more than the quota allows at once, and a response or a stream reads them at the same time.
func TestReadersOfManyPartitionsGetAllRecordsUnderAQuota(t *testing.T) {
	t.Parallel()
	const partitions = 4
	c := start(t, 1, cluster.Set("quota.window.num", "2"))
	create(t, connect(t, c), "t", partitions)
	h := call(t, c.Node(1))
	value := `"` + strings.Repeat("x", 1000) + `"`
	for p := range partitions {
		h.want(http.StatusOK, "", "POST", fmt.Sprint("/events/t?partition=", p), value, "Content-Type", "application/json")
	}
	limit(t, c, "consumer_byte_rate", 2500)
	s := h.stream("/events/t?from=earliest", "")
	for range partitions {
		if got := s.next(); !strings.Contains(got, value) {
			t.Errorf("the stream: got %.100s, want an event", got)
		}
	}

	limitEntity(t, c, kadm.ClientQuotaEntityComponent{Type: "user"}, "consumer_byte_rate", 1)
	statuses := make(chan int)
	const requests = 8
	for range requests {
		go func() {
			a := h.send("GET", "/events/t", "")
			if got := strings.Count(a.body, value); a.status == http.StatusOK && got != partitions {
				t.Errorf("a page: got %d events, want %d", got, partitions)
			}
			statuses <- a.status
		}()
	}
	got := map[int]int{}
	for range requests {
		got[<-statuses]++
	}
	if got[http.StatusOK] != 1 || got[http.StatusTooManyRequests] != requests-1 {
		t.Errorf("requests at the same time: got the statuses %v, want one 200, and 429 for the others", got)
	}
}

func TestPageIsChargedOnlyForTheEventsThatItHas(t *testing.T) {
	t.Parallel()
	const partitions = 4
	c := start(t, 1)
	create(t, connect(t, c), "t", partitions)
	h := call(t, c.Node(1))
	for p := range partitions {
		h.want(http.StatusOK, "", "POST", fmt.Sprint("/events/t?partition=", p), `"`+strings.Repeat("x", 1000)+`"`, "Content-Type",
			"application/json")
	}
	limit(t, c, "consumer_byte_rate", 1)
	h.want(http.StatusOK, "xxx", "GET", "/events/t?limit=1", "")
	a := h.want(http.StatusTooManyRequests, "", "GET", "/events/t", "")
	if got, _ := strconv.Atoi(a.header.Get("Retry-After")); got == 0 || got > 2000 {
		t.Errorf("got Retry-After %d, want the debt for one event", got)
	}
}

func TestWaitingStreamsGetNothingOnceTheQuotaIsOverdrawn(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	limit(t, c, "consumer_byte_rate", 1)
	create(t, connect(t, c), "t", 1)
	h := call(t, c.Node(1))
	const streams = 3
	lines := make(chan string, streams)
	for range streams {
		s := h.stream("/events/t", "")
		go func() {
			for s.lines.Scan() && !strings.HasPrefix(s.lines.Text(), "data:") {
			}
			lines <- s.lines.Text()
		}()
	}
	h.want(http.StatusOK, "", "POST", "/events/t", `"`+strings.Repeat("x", 1000)+`"`, "Content-Type", "application/json")
	<-lines
	a := h.want(http.StatusTooManyRequests, "", "GET", "/events/t", "")
	if got, _ := strconv.Atoi(a.header.Get("Retry-After")); got == 0 || got > 2000 || len(lines) > 0 {
		t.Errorf("got Retry-After %d and %d more events, want the debt for one event, and none", got, len(lines))
	}
}

// One of the nodes leads the partition. The others learn of the job only when it is acquired.
func quotaHoldsBackWaitingTakes(q queues) {
	limitEntity(q.T, q.Cluster, kadm.ClientQuotaEntityComponent{Type: "user", Name: new("greedy")}, "consumer_byte_rate", 1,
		kgo.DialTLSConfig(q.TLSConfig()), kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()))
	q.create("metered", 1)
	ops := q.at(0, "ops")
	ops.want(http.StatusOK, "", "POST", "/events/dlq.metered", `"`+strings.Repeat("x", 1000)+`"`)
	var takes []*nats.Subscription
	for node := range 3 {
		conn := q.natsAt(node, "greedy")
		sub, err := conn.SubscribeSync(nats.NewInbox())
		q.must(err)
		q.must(conn.PublishRequest(protocol.GroupSubject("metered", protocol.VerbTake), sub.Subject,
			[]byte(`{"topics":["metered"],"wait_ms":60000}`)))
		q.must(conn.FlushTimeout(queuePatience))
		takes = append(takes, sub)
	}
	for node := range 3 {
		q.at(node, "greedy").want(http.StatusOK, "xxx", "GET", "/events/dlq.metered", "")
	}
	ops.want(http.StatusOK, "", "POST", "/events/metered", `"job"`)
	for node, sub := range takes {
		m, err := sub.NextMsg(queuePatience)
		q.must(err)
		if got := m.Header.Get(protocol.ErrorName); got != "THROTTLING_QUOTA_EXCEEDED" {
			q.Fatalf("the take at node %d: got the error %q with %s, want THROTTLING_QUOTA_EXCEEDED", node+1, got, m.Data)
		}
	}
	if got := ops.take("metered", ""); len(got) != 1 || got[0].DeliveryCount != 1 {
		q.Errorf("another worker: got %+v, want the job's first delivery", got)
	}
}
