//go:build e2e

package links

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/parallel"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

func TestMain(m *testing.M) { parallel.Main(m, 16) }

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute

// startPair begins a long, parallel test with two clusters.
func startPair(t *testing.T, nodes int, opts ...cluster.Option) *cluster.Pair {
	t.Helper()
	return startProxiedPair(t, nodes, append(opts, cluster.Direct())...)
}

// startProxiedPair is startPair for clusters whose nodes can be cut off from each other.
func startProxiedPair(t *testing.T, nodes int, opts ...cluster.Option) *cluster.Pair {
	t.Helper()
	long.Test(t)
	t.Parallel()
	program.Troupe(t)
	return cluster.StartPair(t, append(opts, cluster.Nodes(nodes), cluster.Room(0),
		cluster.Set("offsets.topic.num.partitions", "2"), cluster.Set("transaction.state.log.num.partitions", "2"),
		cluster.Set("group.initial.rebalance.delay.ms", "0"), cluster.Set("log.cleaner.backoff.ms", "200"),
		cluster.Set("transaction.abort.timed.out.transaction.cleanup.interval.ms", "500"))...)
}

// share runs tests at the same time on one pair.
func share(t *testing.T, p *cluster.Pair, tests map[string]func(t *testing.T, east, west *site)) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, visit(t, p.East), visit(t, p.West))
		})
	}
}

// site is a cluster as one test uses it.
type site struct {
	t *testing.T
	// kafka and http are the addresses for commands, and flags their credentials. login has those of clients.
	kafka, http, nats string
	flags             []string
	login             []kgo.Opt
	// tls is nil unless the cluster is secured. HTTP requests authenticate as user then.
	tls            *tls.Config
	user, password string
	client         *kgo.Client
	admin          *kadm.Client
}

func visit(t *testing.T, c *cluster.Cluster, login ...kgo.Opt) *site {
	t.Helper()
	s := &site{t: t, kafka: strings.Join(c.Bootstrap(), ","), http: c.Node(1).HTTP, nats: c.NATS(), login: login}
	s.client = s.connect()
	s.admin = kadm.NewClient(s.client)
	return s
}

func (s *site) options(more ...kgo.Opt) []kgo.Opt {
	return slices.Concat(s.login, []kgo.Opt{kgo.SeedBrokers(strings.Split(s.kafka, ",")...), kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond })}, more)
}

func (s *site) connect(opts ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	cl, err := franz.NewClient(s.options(opts...)...)
	check(s.t, err)
	s.t.Cleanup(cl.Close)
	return cl
}

// ctx returns a context for a request that must succeed.
func (s *site) ctx() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), hangAfter)
	s.t.Cleanup(cancel)
	return ctx
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// equal returns an error unless two values print the same.
func equal(what string, got, want any) error {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	return nil
}

func contains(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Fatalf("got %q, want %q in it", got, part)
		}
	}
}

// command returns `troupe link ARGS` for this cluster. It ignores the variables of the user who runs the tests.
func (s *site) command(args ...string) *exec.Cmd {
	return s.program(slices.Concat([]string{"link"}, args, []string{"--operator", s.http})...)
}

// troupe runs another command, and returns its output, followed by its exit status unless that is 0.
func (s *site) troupe(args ...string) string {
	out, err := s.program(args...).CombinedOutput()
	if err != nil {
		out = fmt.Append(out, err)
	}
	return string(out)
}

func (s *site) program(args ...string) *exec.Cmd {
	all := slices.Concat(args, []string{"-b", s.kafka, "--timeout", "1m"}, s.flags)
	binary := program.Troupe(s.t) // before the deadline, since it may have to be built
	cmd := exec.CommandContext(s.ctx(), binary, all...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TROUPE_") })
	return cmd
}

func (s *site) try(args ...string) (string, error) {
	out, err := s.command(args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("troupe link %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// link runs a command that must succeed, and returns its output.
func (s *site) link(args ...string) string {
	s.t.Helper()
	out, err := s.try(args...)
	check(s.t, err)
	return out
}

// linkFails runs a command that must fail, and returns its output.
func (s *site) linkFails(args ...string) string {
	s.t.Helper()
	out, err := s.try(args...)
	if err == nil {
		s.t.Fatalf("troupe link %s: got success, want an error:\n%s", strings.Join(args, " "), out)
	}
	return out
}

// request sends JSON to the HTTP listener. headers are names and values in turn.
func (s *site) request(method, path, body string, headers ...string) (status int, response string) {
	s.t.Helper()
	q, err := http.NewRequestWithContext(s.ctx(), method, "http://"+s.http+path, strings.NewReader(body))
	check(s.t, err)
	q.Header.Set("Content-Type", "application/json")
	for header := range slices.Chunk(headers, 2) {
		q.Header.Set(header[0], header[1])
	}
	if s.tls != nil {
		q.URL.Scheme = "https"
		q.SetBasicAuth(s.user, s.password)
	}
	r, err := (&http.Transport{TLSClientConfig: s.tls, DisableKeepAlives: true}).RoundTrip(q)
	check(s.t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	check(s.t, err)
	return r.StatusCode, strings.TrimSpace(string(text))
}

func (s *site) get(path string) string {
	s.t.Helper()
	status, response := s.request(http.MethodGet, path, "")
	if status != http.StatusOK {
		s.t.Fatalf("GET %s: got %d %s, want 200", path, status, response)
	}
	return response
}

// status returns the zero value if there is no such link. It takes less time than a command.
func (s *site) status(name string) (link linkapi.Status) {
	s.t.Helper()
	if status, response := s.request(http.MethodGet, "/admin/links/"+name, ""); status != http.StatusNotFound {
		check(s.t, equal("the status of "+response, status, http.StatusOK))
		check(s.t, json.Unmarshal([]byte(response), &link))
	}
	return link
}

// awaitTopic waits until a topic of a link is as wanted.
func (s *site) awaitTopic(link, topic, want string, is func(linkapi.TopicStatus) bool) {
	s.t.Helper()
	poll.NoError(s.t, func() error {
		status := s.status(link)
		if slices.ContainsFunc(status.Topics, func(t linkapi.TopicStatus) bool { return t.Topic == topic && is(t) }) {
			return nil
		}
		got, _ := json.Marshal(status)
		return fmt.Errorf("got %s, want that %s %s", got, topic, want)
	})
}

// awaitFollowing waits until the lag of topics is known, which a switchover needs.
func (s *site) awaitFollowing(link string, topics ...string) {
	s.t.Helper()
	for _, topic := range topics {
		s.awaitTopic(link, topic, "follows", func(t linkapi.TopicStatus) bool {
			return t.State == linkapi.Following && t.LagSeconds != nil
		})
	}
}

// reversing returns the arguments of a switchover or a failback from a source.
func reversing(command, link string, source *site, more ...string) []string {
	args := []string{command, link, "--source-operator", source.http}
	if command == "switchover" && !slices.Contains(more, "--max-pause") {
		args = append(args, "--max-pause", hangAfter.String())
	}
	return append(args, more...)
}
