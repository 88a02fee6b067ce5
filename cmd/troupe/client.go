package main

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

const defaultTimeout = 15 * time.Second

// remote holds the flags with which the client commands connect to a cluster.
type remote struct {
	credentials
	bootstrap string
	timeout   time.Duration
	asJSON    bool
	// knownCluster is the cluster's id, if the command has it. Another request for it could go to a node that hangs.
	knownCluster string
	stalls       client.Option // nil before the first connection
}

// remoteFlags adds the flags that all client commands share.
func (s shell) remoteFlags(c *cobra.Command, r *remote) {
	bootstrap := "localhost:9092"
	if text, ok := s.lookup("TROUPE_BOOTSTRAP"); ok && text != "" {
		bootstrap = text
	}
	c.Flags().StringVarP(&r.bootstrap, "bootstrap", "b", bootstrap,
		"Kafka listeners of one or more nodes, `HOST:PORT,…` (TROUPE_BOOTSTRAP); produce and consume also take NATS listeners, "+
			"nats://HOST:PORT,…")
	c.Flags().Lookup("bootstrap").DefValue = redact.URLs(bootstrap) // for the help
	c.Flags().DurationVar(&r.timeout, "timeout", defaultTimeout, "how long to wait for each response, including its retries")
	jsonFlag(c, &r.asJSON)
	s.credentialFlags(c, &r.credentials)
}

// resolve determines the login and the address of the cluster.
func (r *remote) resolve() ([]client.Option, error) {
	if r.timeout == 0 { // as for client.WithTimeout
		r.timeout = defaultTimeout
	}
	a, err := r.access()
	if err != nil {
		return nil, err
	}
	if variable, _ := r.shell.lookup("TROUPE_BOOTSTRAP"); a.bootstrap != "" && variable == "" && !r.flags.Changed("bootstrap") {
		r.bootstrap = a.bootstrap
	}
	return append(a.options(), r.commonOptions()...), nil
}

// commonOptions returns the options for connections to any cluster.
func (r *remote) commonOptions() []client.Option {
	if r.stalls == nil {
		r.stalls = r.shell.reportStalls("warning:")
	}
	return []client.Option{client.WithName("troupe"), client.WithTimeout(r.timeout), r.stalls}
}

// open connects a client over the protocol that --bootstrap names, or over Kafka's protocol if it names none.
func (r *remote) open(ctx context.Context, more ...client.Option) (client.Client, error) {
	opts, err := r.resolve()
	if err != nil {
		return nil, err
	}
	url := r.bootstrap
	if !strings.Contains(url, "://") {
		url = "kafka://" + url
	}
	opts = append(opts, withSilenceLimit(min(r.timeout, defaultTimeout))) // a longer timeout must not delay a stream's failover
	c, err := client.Connect(ctx, url, append(opts, more...)...)
	if err != nil {
		return nil, r.unconnected(err)
	}
	return c, nil
}

// withSilenceLimit gives up on a frozen node early enough that the others can respond in time. Later requests to it fail at once.
func withSilenceLimit(timeout time.Duration) client.Option {
	return clientinternal.WithSilenceLimit(timeout / 3)
}

// unconnected returns the error of a command for one of the client, which names the address and gives advice, too.
func (r *remote) unconnected(err error) error {
	if errors.Is(err, client.ErrOption) {
		return misusef("--bootstrap %s: %w", r.bootstrap, err)
	}
	cause := errors.Unwrap(err)
	if cause == nil {
		cause = err
	}
	if errors.Is(err, client.ErrLogin) || errors.Is(err, client.ErrTLS) {
		return fmt.Errorf("can't connect to %s: %w", r.bootstrap, cause)
	}
	return r.unreachable(cause)
}

// unreachable returns the error for a cluster that does not respond, with advice.
func (r *remote) unreachable(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no node at %s responded within %s; if one is running there, /readyz on its HTTP listener says what it is "+
			"waiting for", r.bootstrap, r.timeout)
	}
	return fmt.Errorf("can't reach a node at %s: %w; start one with `troupe serve`, or name another with --bootstrap", r.bootstrap, err)
}

// connect returns a franz-go client that has reached a broker, for requests that only Kafka's protocol has.
func (r *remote) connect(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	common, err := r.resolve()
	if err != nil {
		return nil, err
	}
	hosts := strings.TrimPrefix(r.bootstrap, "kafka://")
	if strings.Contains(hosts, "://") {
		return nil, misusef("--bootstrap %s: this command needs Kafka's protocol; give the HOST:PORT of a Kafka listener", r.bootstrap)
	}
	// franz-go checks its RetryTimeout only between attempts, so each of these needs a limit, too.
	attempt := kgo.RequestTimeoutOverhead(min(max(r.timeout, time.Second), defaultTimeout))
	opts = append([]kgo.Opt{kgo.SoftwareNameAndVersion("troupe", softwareVersion()), attempt}, opts...)
	cl, err := clientinternal.ConnectKafka(ctx, "kafka://"+hosts, append(common, withSilenceLimit(r.timeout)), opts...)
	if err != nil {
		return nil, r.unconnected(err)
	}
	return cl, nil
}

// admin is connect for commands that send only admin requests.
func (r *remote) admin(ctx context.Context) (*kadm.Client, error) {
	return r.asAdmin(r.connect(ctx))
}

func (r *remote) asAdmin(cl *kgo.Client, err error) (*kadm.Client, error) {
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(cl)
	admin.SetTimeoutMillis(int32(r.timeout.Milliseconds()))
	return admin, nil
}

// awaitTopic lets all nodes learn of a new topic, for a command that can do without Kafka's protocol. So it is no error if that fails.
func (r *remote) awaitTopic(ctx context.Context, name string) {
	connecting, cancel := context.WithTimeout(ctx, propagation.Limit)
	defer cancel()
	if cl, err := r.connect(connecting); err == nil {
		defer cl.Close()
		propagation.AwaitTopics(ctx, cl, name)
	}
}

// softwareVersion returns the version with only the characters that KIP-511 permits.
func softwareVersion() string {
	keep := func(c rune) rune {
		if c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '.' || c == '-' {
			return c
		}
		return '-'
	}
	return strings.Trim(strings.Map(keep, thisBuild().Version), "-.")
}

// found is kafkaclient.TopicNamed over any protocol.
func found(ctx context.Context, c client.Client, name string) (client.TopicInfo, error) {
	t, err := c.Admin().Topic(ctx, name)
	if errors.Is(err, client.ErrUnknownTopic) {
		return t, kafkaclient.NoTopic(name)
	}
	return t, err
}

// withoutLeader replaces the error of a partition without a leader by one that says where to look for the reason.
func withoutLeader(topic string, err error) error {
	if errors.Is(err, kerr.LeaderNotAvailable) {
		return fmt.Errorf("a partition of %s has no leader; `troupe partition describe %s` says why (LEADER_NOT_AVAILABLE)", topic, topic)
	}
	return err
}

// topicID formats a topic id as Kafka's tools do.
func topicID(id kadm.TopicID) string { return msg.TopicID(id).String() }

// eachOf joins errors, sorted by the names of what they concern, one per line.
func eachOf(errs map[string]error) error {
	names := make([]string, 0, len(errs))
	for name, err := range errs {
		if err != nil {
			names = append(names, name)
		}
	}
	sort.Strings(names)
	all := make([]error, len(names))
	for i, name := range names {
		all[i] = errs[name]
	}
	return errors.Join(all...)
}
