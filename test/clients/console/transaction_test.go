//go:build e2e

package console

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// openTransaction leaves a transaction open, whose records hold back the one that follows them, and the group "audit" with it.
func openTransaction(t *testing.T, c *cluster.Cluster) { holdBack(t, c) }

func holdBack(t *testing.T, c *cluster.Cluster, login ...kgo.Opt) {
	connect := func(o ...kgo.Opt) *kgo.Client {
		cl, err := franz.NewClient(append(slices.Concat(o, login), kgo.SeedBrokers(c.Bootstrap()...), kgo.AllowAutoTopicCreation(),
			kgo.UnknownTopicRetries(100), kgo.DefaultProduceTopic("accounts"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
	producer := connect(kgo.TransactionalID("mover"), kgo.TransactionTimeout(10*time.Minute)) // longer than a browser takes to start
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	records := []*kgo.Record{{Value: []byte("a")}, {Value: []byte("b")}, {Value: []byte("c")}}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := connect().ProduceSync(t.Context(), &kgo.Record{Value: []byte("d")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	connect(kgo.ConsumerGroup("audit"), kgo.ConsumeTopics("accounts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func TestTransactionsAreNamedOnlyToThoseWhoCanDescribeThem(t *testing.T) {
	long.Test(t) // the landing page reports a transaction after 15 s
	t.Parallel()
	c := startCluster(t, cluster.Users(map[string]string{"ops": "secret", "eve": "secret"}), cluster.SuperUsers("ops"))
	browser := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: c.TLSConfig()}}
	send := func(user, method, path, body string) string {
		q, err := http.NewRequest(method, "https://"+c.Node(1).HTTP+"/console/api/"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		q.SetBasicAuth(user, "secret")
		a, err := browser.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	await := func(user, path, want string) (got string) {
		t.Helper()
		poll.NoError(t, func() error {
			got = send(user, "GET", path, "")
			return poll.Want(strings.Contains(got, want), "%s as %s: got %s, want %s", path, user, got, want)
		})
		return got
	}
	allowDescribe := func(resource int, name string) {
		acl := `{"add":[{"resource":%d,"pattern":3,"name":%q,"principal":"User:eve","host":"*","operation":8,"permission":3}]}`
		if got := send("ops", "POST", "access/rules", fmt.Sprintf(acl, resource, name)); got != "" {
			t.Fatalf("got %s, want an ACL", got)
		}
	}
	holdBack(t, c, kgo.DialTLSConfig(c.TLSConfig()), kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()))
	await("ops", "attention", `"held":4`)
	if got := send("eve", "GET", "attention", ""); strings.Contains(got, "mover") || strings.Contains(got, "audit") {
		t.Errorf("attention without ACLs: got %s, want no names", got)
	}
	allowDescribe(2, "accounts")
	allowDescribe(3, "audit")
	got := await("eve", "groups/audit/why", "waits for an open transaction that you have no permission")
	got += send("eve", "GET", "attention", "")
	if strings.Contains(got, "mover") {
		t.Errorf("without an ACL for the transactional id: got %s, want it hidden", got)
	}
	allowDescribe(5, "mover")
	await("eve", "groups/audit/why", "waits for the transaction mover")
	await("eve", "attention", `"held":4`)
	await("eve", "transactions", `"held":-1`) // DescribeProducers needs READ
}
