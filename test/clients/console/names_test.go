//go:build e2e

package console

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// Eve may describe a classic group and a transactional id, but not the topic that they use.
func TestNoPageNamesATopicThatItsUserMayNotDescribe(t *testing.T) {
	t.Parallel()
	c := startCluster(t, cluster.Nodes(1), cluster.Users(map[string]string{"ops": "secret", "eve": "secret"}), cluster.SuperUsers("ops"))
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
	const describe = `,"pattern":3,"name":"g","principal":"User:eve","host":"*","operation":8,"permission":3}`
	if got := send("ops", "POST", "access/rules", `{"add":[{"resource":3`+describe+`,{"resource":5`+describe+`,{"resource":2`+
		describe+`]}`) + send("ops", "POST", "topics", `{"name":"hidden"}`) + send("ops", "POST", "topics", `{"name":"g"}`); got != "" {
		t.Fatalf("got %s, want three ACLs and two topics", got)
	}
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DialTLSConfig(c.TLSConfig()), kgo.ConsumerGroup("g"),
		kgo.SASL(plain.Auth{User: "ops", Pass: "secret"}.AsMechanism()), kgo.ConsumeTopics("hidden", "g"), kgo.TransactionalID("g"),
		kgo.TransactionTimeout(10*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "hidden"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := franz.Poll(t, cl, 1).Err(); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"groups/g", "groups/g/why", "transactions", "transactions/g"} {
		poll.NoError(t, func() error {
			got := send("ops", "GET", path, "") // some coordinators may still be elected
			return poll.Want(strings.Contains(got, "hidden"), "%s as ops: got %s, want the topic", path, got)
		})
	}
	for _, path := range []string{
		"cluster", "topics", "groups", "groups/g", "groups/g/why", "groups/g/offsets?to=start", "transactions", "transactions/g", "schemas",
		"access", "access/refused", "access/rules", "access/users", "access/quotas", "access/tokens", "attention",
	} {
		if got := send("eve", "GET", path, ""); strings.Contains(got, "hidden") {
			t.Errorf("%s as eve: got %s, want nothing of the topic", path, got)
		}
	}
	got, want := "", `{"topic":"g","partition":0,"committed":-1,"end":0,"lag":0`
	poll.NoError(t, func() error {
		got = send("eve", "GET", "groups/g/why", "") // the member may get the second topic later
		return poll.Want(strings.Contains(got, want), "got %s, want %s in it", got, want)
	})
	if !strings.Contains(got, `"partial":true`) || strings.Contains(got, "hidden") {
		t.Errorf("got %s, want only the offsets of the topic that eve may describe: %s", got, want)
	}
	existing, missing := send("eve", "GET", "topics/hidden/groups", ""), send("eve", "GET", "topics/missing/groups", "")
	if strings.ReplaceAll(existing, "hidden", "missing") != missing {
		t.Errorf("got the groups %s, want the same as for a missing topic: %s", existing, missing)
	}
}
