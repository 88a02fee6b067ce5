//go:build e2e

package silent

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/secured"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// size returns how many connections are opened on each port.
func size(t *testing.T) int {
	text, set := os.LookupEnv("TROUPE_SILENT_CONNECTIONS")
	if !set {
		return 300
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// port is a listener of the first node, with what an ordinary client does there.
type port struct {
	name, address string
	use           func(context.Context) error
}

func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	long.Test(t)
	c := &cluster{secured.Start(t), t}
	n, producer := size(t), c.producer()
	t.Logf("without others: %s", c.measure(producer))
	for _, p := range c.ports() {
		lost := 1
		for attempt := 0; lost > 0 && attempt < 3; attempt++ { // a node that stalls for a second loses its links, too
			lost = c.useBesideSilent(p, n, producer)
		}
		if lost > 0 {
			t.Errorf("%s: links between nodes were lost in each of 3 attempts, %d in the last one, want none", p.name, lost)
		}
	}
	c.restartOther(n)
}

// useBesideSilent uses a port and the producer while n silent connections are open there. It returns how many links between nodes
// were lost meanwhile.
func (c *cluster) useBesideSilent(p port, n int, producer *kgo.Client) (lost int) {
	t, before := c.t, c.lostLinks()
	silent := gather(t, p.address, n)
	t.Logf("%s: %d connections opened, %d kept: %s", p.name, silent.dialed.Load(), silent.open.Load(), c.measure(producer))
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := p.use(ctx); err != nil {
		t.Errorf("%s: a client can't use this port beside %d silent connections: %v", p.name, n, err)
	}
	t.Logf("%s: another client is served after %s", p.name, time.Since(began).Round(time.Millisecond))
	silent.leave()
	return c.lostLinks() - before
}

type cluster struct {
	*secured.Cluster
	t *testing.T
}

func (c *cluster) kafka(seed string, withCertificate bool) *kgo.Client {
	c.t.Helper()
	options := []kgo.Opt{kgo.SeedBrokers(seed), kgo.DialTLSConfig(c.TLS(withCertificate)), kgo.DefaultProduceTopic("orders"),
		kgo.ProducerLinger(0)}
	if !withCertificate {
		options = append(options, kgo.SASL(scram.Auth{User: c.Access.User, Pass: c.Access.Password}.AsSha256Mechanism()))
	}
	cl, err := franz.NewClient(options...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(cl.Close)
	return cl
}

// producer returns a client that is logged in already, for a topic on all nodes.
func (c *cluster) producer() *kgo.Client {
	c.t.Helper()
	cl := c.kafka(c.SASL[0], false)
	if _, err := kadm.NewClient(cl).CreateTopic(c.t.Context(), 3, 3, nil, "orders"); err != nil {
		c.t.Fatal(err)
	}
	return cl
}

// measure produces some records, and describes how long each took and how much memory the first node has.
func (c *cluster) measure(producer *kgo.Client) string {
	c.t.Helper()
	took := make([]time.Duration, 200)
	for i := range took {
		began := time.Now()
		if err := producer.ProduceSync(c.t.Context(), kgo.StringRecord("one")).FirstErr(); err != nil {
			c.t.Fatal(err)
		}
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	return fmt.Sprintf("a record takes %s, the slowest %s; the node has %s", took[len(took)/2].Round(100*time.Microsecond),
		took[len(took)-1].Round(100*time.Microsecond), memory(c.Nodes[0].Pid()))
}

// memory returns the resident memory of a process, "unknown" where there is no /proc.
func memory(pid int) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(text)) {
		if size, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			return strings.TrimSpace(size)
		}
	}
	return "unknown"
}

func (c *cluster) ports() []port {
	ping := func(seed string, withCertificate bool) func(context.Context) error {
		return func(ctx context.Context) error { return c.kafka(seed, withCertificate).Ping(ctx) }
	}
	connect := func(url string) func(context.Context) error {
		return func(context.Context) error {
			nc, err := nats.Connect(url, nats.Secure(c.TLS(false)), nats.UserInfo(c.Access.User, c.Access.Password),
				nats.Timeout(30*time.Second))
			if err == nil {
				nc.Close()
			}
			return err
		}
	}
	return []port{
		{"Kafka with certificates", c.Nodes[0].Bootstrap, ping(c.Nodes[0].Bootstrap, true)},
		{"Kafka with SASL", c.SASL[0], ping(c.SASL[0], false)},
		{"NATS", c.NATS[0], connect("nats://" + c.NATS[0])},
		{"WebSocket", c.WebSocket[0], connect("wss://" + c.WebSocket[0])},
		{"HTTP", c.Nodes[0].HTTP, func(ctx context.Context) error { return c.ready(ctx, c.TLS(false)) }},
		{"other nodes", c.Peers[0], func(context.Context) error { return nil }}, // restartOther tests that
	}
}

func (c *cluster) ready(ctx context.Context, config *tls.Config) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+c.Nodes[0].HTTP+"/readyz", nil)
	if err != nil {
		return err
	}
	answer, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}).Do(q)
	if err != nil {
		return err
	}
	answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("the answer is %s", answer.Status)
	}
	return nil
}

// lostLinks returns how often a node has lost the link to another one.
func (c *cluster) lostLinks() (count int) {
	c.t.Helper()
	for _, n := range c.Nodes {
		for _, lost := range c.Metric(n, "troupe_link_lost_total") {
			count += int(lost)
		}
	}
	return count
}

// restartOther restarts another node while silent connections crowd the port for nodes.
func (c *cluster) restartOther(n int) {
	c.t.Helper()
	silent := gather(c.t, c.Peers[0], n)
	defer silent.leave()
	if err := c.Nodes[2].Stop(); err != nil {
		c.t.Error(err)
	}
	c.Nodes[2].Restart()
	began := time.Now()
	poll.Within(c.t, time.Minute-time.Since(began), func() error {
		up := c.Metric(c.Nodes[0], "troupe_link_up")
		return poll.Want(len(up) == 2 && up[0]+up[1] == 2, "a restarted node gets no link to one with silent connections")
	})
	c.t.Logf("other nodes: a restarted one is linked after %s", time.Since(began).Round(time.Millisecond))
}
