//go:build e2e

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

const (
	typeJSON   = "application/vnd.kafka.json.v2+json"
	typeBinary = "application/vnd.kafka.binary.v2+json"
	typeV2     = "application/vnd.kafka.v2+json"
)

// start starts a cluster whose internal topics have few partitions, and so are created quickly.
func start(t *testing.T, nodes int, more ...cluster.Option) *cluster.Cluster {
	t.Helper()
	return cluster.Start(t, append(more, cluster.Nodes(nodes), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "3"),
		cluster.Set("transaction.state.log.num.partitions", "3"))...)
}

// caller sends requests to the HTTP listener of a node.
type caller struct {
	*testing.T
	url            string
	http           *http.Client
	user, password string
}

func call(t *testing.T, n *cluster.Node) caller {
	return caller{T: t, url: "http://" + n.HTTP, http: http.DefaultClient}
}

// as returns a caller that logs in as a user of a cluster with TLS.
func as(t *testing.T, c *cluster.Cluster, user, password string) caller {
	h := &http.Client{Transport: &http.Transport{TLSClientConfig: c.TLSConfig()}}
	t.Cleanup(h.CloseIdleConnections)
	return caller{T: t, url: "https://" + c.Node(1).HTTP, http: h, user: user, password: password}
}

// answer is the answer to a request.
type answer struct {
	status int
	header http.Header
	body   string
}

// send sends a request. headers are names and values in turn.
func (c caller) send(method, path, body string, headers ...string) answer {
	c.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, method, c.url+path, strings.NewReader(body))
	if err != nil {
		c.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	if c.user != "" {
		q.SetBasicAuth(c.user, c.password)
	}
	r, err := c.http.Do(q)
	if err != nil {
		c.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		c.Fatal(err)
	}
	a := answer{r.StatusCode, r.Header, string(bytes.TrimSpace(text))}
	if !strings.HasPrefix(path, "/console/") {
		c.checkDescribed(method, path, a)
	}
	return a
}

// want sends a request whose answer must have a status and contain a text.
func (c caller) want(status int, text, method, path, body string, headers ...string) answer {
	c.Helper()
	a := c.send(method, path, body, headers...)
	for until := time.Now().Add(2 * time.Minute); a.status != status && a.isTransient(method) && time.Now().Before(until); {
		a = c.send(method, path, body, headers...)
	}
	if a.status != status || !strings.Contains(a.body, text) {
		c.Fatalf("%s %s %.200s: got %d %.500s, want %d with %s", method, path, body, a.status, a.body, status, text)
	}
	return a
}

// isTransient reports whether the client is to try again, because a leader or a group's coordinator is being elected, moves or loads.
// On a busy machine, that can outlast the first requests of a new cluster. Records that may have been appended are not sent again.
func (a answer) isTransient(method string) bool {
	return a.status == http.StatusServiceUnavailable &&
		(method == http.MethodGet || strings.Contains(a.body, "coordinator") || strings.Contains(a.body, "the schema registry's topic"))
}

// decode decodes the answer's JSON.
func decode[V any](t *testing.T, a answer) (v V) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.body), &v); err != nil {
		t.Fatalf("%s: %v", a.body, err)
	}
	return v
}

// connect connects a Kafka client.
func connect(t *testing.T, c *cluster.Cluster) client.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	k, err := client.Connect(ctx, "kafka://"+strings.Join(c.Bootstrap(), ","), client.WithTimeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = k.Close() })
	return k
}

// create creates a topic.
func create(t *testing.T, k client.Client, topic string, partitions int32) {
	t.Helper()
	if err := k.Admin().CreateTopic(context.Background(), topic, client.TopicConfig{Partitions: partitions}); err != nil {
		t.Fatal(err)
	}
}

// awaitTopic waits until every node knows a new topic and reaches its leaders. Its creation waits only for one node, and not for long.
func awaitTopic(t *testing.T, c *cluster.Cluster, topic string, partitions int32) {
	t.Helper()
	for _, n := range c.All() {
		h := call(t, n)
		for p := range partitions {
			path := fmt.Sprintf("/topics/%s/partitions/%d/offsets", topic, p)
			poll.NoError(t, func() error {
				a := h.send("GET", path, "")
				return poll.Want(a.status == http.StatusOK, "node %d, GET %s: got %d %s, want 200", n.ID, path, a.status, a.body)
			})
		}
	}
}

// read returns all messages of a topic, as a Kafka client sees them.
func read(t *testing.T, k client.Client, topic string) (all []client.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for m, err := range k.Consumer(topic, client.UntilEnd()).Messages(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}
