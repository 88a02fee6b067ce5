//go:build e2e

package links

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// linkedCluster has the copy "orders" of a cluster link, and the compacted topic "own". The user app may only write.
type linkedCluster struct {
	*cluster.Cluster
	t   *testing.T
	ctx context.Context
}

func startLinked(t *testing.T) *linkedCluster {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	source := cluster.Start(t, cluster.Nodes(1))
	users := cluster.Users(map[string]string{"ops": "secret", "app": "secret"})
	small := cluster.Set("transaction.state.log.num.partitions", "2")
	c := &linkedCluster{cluster.Start(t, users, cluster.SuperUsers("ops"), small), t, ctx}
	admin := func(opts ...kgo.Opt) *kadm.Client {
		cl, err := franz.NewClient(opts...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return kadm.NewClient(cl)
	}
	here := admin(kgo.SeedBrokers(c.Bootstrap()...), kgo.DialTLSConfig(c.TLSConfig()),
		kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()))
	_, err1 := admin(kgo.SeedBrokers(source.Bootstrap()...)).CreateTopic(ctx, 1, 1, nil, "orders")
	_, err2 := here.CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "own")
	_, err3 := here.CreateACLs(ctx, kadm.NewACLs().Allow("User:app").Topics("*").TransactionalIDs("*").Operations(kadm.OpWrite).
		ResourcePatternType(kadm.ACLPatternLiteral))
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	c.await("ops", "POST /admin/links/dr/create", fmt.Sprintf(`{"settings":{"bootstrap":%q}}`, source.Bootstrap()[0]), `"changes"`)
	c.await("ops", "GET /admin/links/dr", "", `"lag_records":0`)
	return c
}

// await repeats an HTTP request until its response has a text, apart from spaces.
func (c *linkedCluster) await(user, request, body, want string) {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: c.TLSConfig(), DisableKeepAlives: true}}
	poll.NoError(c.t, func() error {
		q, err := http.NewRequestWithContext(c.ctx, method, "https://"+c.Node(1).HTTP+path, strings.NewReader(body))
		if err != nil {
			c.t.Fatal(err)
		}
		q.SetBasicAuth(user, "secret")
		if q.Header.Set("Content-Type", "application/json"); strings.HasPrefix(path, "/topics/") {
			q.Header.Set("Content-Type", "application/vnd.kafka.json.v2+json")
		}
		a, err := web.Do(q)
		if err != nil {
			c.t.Fatalf("%s: got %v, want %s", request, err, want)
		}
		defer a.Body.Close()
		got, _ := io.ReadAll(a.Body) // a response that is cut off is tried again
		return poll.Want(strings.Contains(strings.ReplaceAll(string(got), " ", ""), strings.ReplaceAll(want, " ", "")),
			"%s: got %s, want %s", request, got, want)
	})
}

func TestProducersLearnThatATopicIsTheCopyOfALink(t *testing.T) {
	t.Parallel()
	c := startLinked(t)
	c.await("app", "POST /events/orders", `{}`, msg.ReadOnlyLink)
	c.await("app", "POST /topics/orders", `{"records":[{"value":"x"}]}`, msg.ReadOnlyLink)
	c.await("app", "POST /console/api/topics/orders/messages", `{"value":{"text":"x"}}`, msg.ReadOnlyLink)
	for name, url := range map[string]string{"kafka": "kafka://" + c.Bootstrap()[0], "nats": c.NATS()} {
		cl, err := client.Connect(c.ctx, url, client.WithTLS(c.TLSConfig()), client.WithPassword("app", "secret"),
			client.WithTimeout(2*time.Minute))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		p := cl.Publisher()
		for _, topic := range []string{"orders", "own", "orders"} { // own rejects a record without a key
			_, err := p.Publish(c.ctx, client.Message{Topic: topic, Value: []byte("x")})
			if want := topic == "orders"; !errors.Is(err, kerr.InvalidRecord) || strings.Contains(err.Error(), msg.ReadOnlyLink) != want {
				t.Errorf("%s, topic %s: got %v, want INVALID_RECORD, and that it names a link: %v", name, topic, err, want)
			}
		}
		if _, err := p.Publish(c.ctx, client.Message{Topic: "own", Key: []byte("k"), Value: []byte("x")}); err != nil {
			t.Errorf("%s: got %v for a valid record after the rejected ones, want no error", name, err)
		}
		transactional := client.NewTransactionalPublisher(cl, name)
		tx, err := transactional.Begin(c.ctx)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := tx.Publish(c.ctx, client.Message{Topic: "orders"}); !strings.Contains(fmt.Sprint(err), msg.ReadOnlyLink) {
			t.Errorf("%s, in a transaction: got %v, want %q", name, err, msg.ReadOnlyLink)
		}
		if err := tx.Abort(c.ctx); err != nil {
			t.Errorf("%s: got %v for the abort, want no error", name, err)
		}
	}
}
