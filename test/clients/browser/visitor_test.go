//go:build e2e

package browser

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/http/session"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// visitor is a browser: a client that keeps cookies. As in browsers, all ports of a machine share them.
type visitor struct {
	*testing.T
	http.Client
}

func visit(t *testing.T, c *cluster.Cluster) *visitor {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: c.TLSConfig()}
	t.Cleanup(transport.CloseIdleConnections)
	return &visitor{t, http.Client{Jar: jar, Transport: transport, Timeout: time.Minute}}
}

// send sends a request as a page of the node would, and returns the status and the body.
func (v *visitor) send(n *cluster.Node, method, path, body string) (int, string) {
	v.Helper()
	q, err := http.NewRequest(method, "https://"+n.HTTP+path, strings.NewReader(body))
	if err != nil {
		v.Fatal(err)
	}
	q.Header.Set("Sec-Fetch-Site", "same-origin")
	a, err := v.Do(q)
	if err != nil {
		v.Fatalf("%s %s: %v", method, path, err)
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if err != nil {
		v.Fatalf("%s %s: %v", method, path, err)
	}
	return a.StatusCode, string(text)
}

// login logs in at a node that knows the user.
func (v *visitor) login(n *cluster.Node, user, password string) {
	v.Helper()
	status, body := v.send(n, "POST", "/console/api/login", `{"user":"`+user+`","password":"`+password+`"}`)
	if status != http.StatusOK {
		v.Fatalf("%s logs in: got %d %s", user, status, body)
	}
}

// session returns what a node says about the visitor.
func (v *visitor) session(n *cluster.Node) (s session.Session) {
	v.Helper()
	status, body := v.send(n, "GET", "/console/api/session", "")
	if err := json.Unmarshal([]byte(body), &s); err != nil || status != http.StatusOK {
		v.Fatalf("asking for the session: got %d %s, %v", status, body, err)
	}
	return s
}

// freshSession is session for one that another node has just begun. A node waits a second to learn of it, which may be too short on
// a slow machine. An earlier response is final.
func (v *visitor) freshSession(n *cluster.Node) session.Session {
	v.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; {
		waited := time.Now().Add(time.Second)
		if s := v.session(n); s.Principal != "User:ANONYMOUS" || time.Now().Before(waited) || waited.After(deadline) {
			return s
		}
	}
}

// awaitAnonymous waits until a node does not know the visitor any more, and returns for how long.
func (v *visitor) awaitAnonymous(n *cluster.Node, began time.Time) time.Duration {
	v.Helper()
	poll.Within(v, time.Minute, func() error {
		return poll.Want(v.session(n).Principal == "User:ANONYMOUS", "node %d knows the visitor still", n.ID)
	})
	return time.Since(began)
}

// copy returns another browser with the same cookies.
func (v *visitor) copy(n *cluster.Node) *visitor {
	v.Helper()
	at := &url.URL{Scheme: "https", Host: n.HTTP}
	jar, err := cookiejar.New(nil)
	if err != nil {
		v.Fatal(err)
	}
	jar.SetCookies(at, v.Jar.Cookies(at))
	return &visitor{v.T, http.Client{Jar: jar, Transport: v.Transport}}
}

// follow opens a stream of events, and returns a function that waits for its end.
func (v *visitor) follow(n *cluster.Node, path string) (awaitEnd func()) {
	v.Helper()
	q, err := http.NewRequest("GET", "https://"+n.HTTP+path, nil)
	if err != nil {
		v.Fatal(err)
	}
	q.Header.Set("Accept", "text/event-stream")
	a, err := v.Do(q)
	if err != nil || a.StatusCode != http.StatusOK {
		v.Fatalf("following %s: %v, %v", path, a, err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(io.Discard, a.Body) // how it ends does not matter
		a.Body.Close()
	}()
	return func() {
		v.Helper()
		select {
		case <-ended:
		case <-time.After(time.Minute):
			v.Fatalf("the stream of %s goes on", path)
		}
	}
}

// start starts a cluster on which the user admin may do everything, with the user ann, who may read the topic orders.
func start(t *testing.T, options ...cluster.Option) (*cluster.Cluster, *kadm.Client) {
	t.Helper()
	c := cluster.Start(t, append(options, cluster.Users(map[string]string{"admin": "admin"}), cluster.SuperUsers("admin"))...)
	client, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DialTLSConfig(c.TLSConfig()),
		kgo.SASL(plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	setPassword(t, admin, "ann", "first")
	rule := kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).Allow("User:ann").AllowHosts("*")
	if made, err := admin.CreateACLs(t.Context(), rule); err != nil || made[0].Err != nil {
		t.Fatalf("creating a rule: %+v, %v", made, err)
	}
	if _, err := admin.CreateTopic(t.Context(), 1, -1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.All() {
		awaitTopic(t, client, n, "orders") // and so the user and the ACL
	}
	return c, admin
}

// awaitTopic waits until a node knows a topic.
func awaitTopic(t *testing.T, client *kgo.Client, n *cluster.Node, topic string) {
	t.Helper()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	poll.NoError(t, func() error {
		r, err := q.RequestWith(t.Context(), client.Broker(int(n.ID)))
		return poll.Want(err == nil && len(r.Topics) == 1 && len(r.Topics[0].Partitions) > 0,
			"node %d: got %+v, %v, want the topic %s", n.ID, r, err, topic)
	})
}

func setPassword(t *testing.T, admin *kadm.Client, user, password string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	made, err := admin.AlterUserSCRAMs(ctx, nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
	if err != nil || made[user].Err != nil {
		t.Fatalf("setting the password of %s: %+v, %v", user, made, err)
	}
}
