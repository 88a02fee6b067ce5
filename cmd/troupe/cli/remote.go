package cli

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
	"github.com/troupe/troupe/cmd/troupe/version"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

const DefaultTimeout = 15 * time.Second

// Remote holds the flags with which the client commands connect to a cluster.
type Remote struct {
	Credentials
	Bootstrap string
	Timeout   time.Duration
	AsJSON    bool
	// KnownCluster is the cluster's id, if the command has it. Another request for it could go to a node that hangs.
	KnownCluster string
	stalls       client.Option // nil before the first connection
}

// RemoteFlags adds the flags that all client commands share.
func (s Shell) RemoteFlags(c *cobra.Command, r *Remote) {
	bootstrap := "localhost:9092"
	if text, ok := s.Lookup("TROUPE_BOOTSTRAP"); ok && text != "" {
		bootstrap = text
	}
	c.Flags().StringVarP(&r.Bootstrap, "bootstrap", "b", bootstrap,
		"Kafka listeners of one or more nodes, `HOST:PORT,…` (TROUPE_BOOTSTRAP); produce and consume also take NATS listeners, "+
			"nats://HOST:PORT,…")
	c.Flags().Lookup("bootstrap").DefValue = redact.URLs(bootstrap) // for the help
	c.Flags().DurationVar(&r.Timeout, "timeout", DefaultTimeout, "how long to wait for each response, including its retries")
	JSONFlag(c, &r.AsJSON)
	s.credentialFlags(c, &r.Credentials)
}

// Resolve determines the login and the address of the cluster.
func (r *Remote) Resolve() ([]client.Option, error) {
	if r.Timeout == 0 { // as for client.WithTimeout
		r.Timeout = DefaultTimeout
	}
	a, err := r.Access()
	if err != nil {
		return nil, err
	}
	if variable, _ := r.Shell.Lookup("TROUPE_BOOTSTRAP"); a.Bootstrap != "" && variable == "" && !r.Flags.Changed("bootstrap") {
		r.Bootstrap = a.Bootstrap
	}
	return append(a.Options(), r.CommonOptions()...), nil
}

// CommonOptions returns the options for connections to any cluster.
func (r *Remote) CommonOptions() []client.Option {
	if r.stalls == nil {
		r.stalls = r.Shell.ReportStalls("warning:")
	}
	return []client.Option{client.WithName("troupe"), client.WithTimeout(r.Timeout), r.stalls}
}

// Open connects a client over the protocol that --bootstrap names, or over Kafka's protocol if it names none.
func (r *Remote) Open(ctx context.Context, more ...client.Option) (client.Client, error) {
	opts, err := r.Resolve()
	if err != nil {
		return nil, err
	}
	url := r.Bootstrap
	if !strings.Contains(url, "://") {
		url = "kafka://" + url
	}
	opts = append(opts, withSilenceLimit(min(r.Timeout, DefaultTimeout))) // a longer timeout must not delay a stream's failover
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
func (r *Remote) unconnected(err error) error {
	if errors.Is(err, client.ErrOption) {
		return Misusef("--bootstrap %s: %w", r.Bootstrap, err)
	}
	cause := errors.Unwrap(err)
	if cause == nil {
		cause = err
	}
	if errors.Is(err, client.ErrLogin) || errors.Is(err, client.ErrTLS) {
		return fmt.Errorf("can't connect to %s: %w", r.Bootstrap, cause)
	}
	return r.unreachable(cause)
}

// unreachable returns the error for a cluster that does not respond, with advice.
func (r *Remote) unreachable(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no node at %s responded within %s; if one is running there, /readyz on its HTTP listener says what it is "+
			"waiting for", r.Bootstrap, r.Timeout)
	}
	return fmt.Errorf("can't reach a node at %s: %w; start one with `troupe serve`, or name another with --bootstrap", r.Bootstrap, err)
}

// Connect returns a franz-go client that has reached a broker, for requests that only Kafka's protocol has.
func (r *Remote) Connect(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	common, err := r.Resolve()
	if err != nil {
		return nil, err
	}
	hosts := strings.TrimPrefix(r.Bootstrap, "kafka://")
	if strings.Contains(hosts, "://") {
		return nil, Misusef("--bootstrap %s: this command needs Kafka's protocol; give the HOST:PORT of a Kafka listener", r.Bootstrap)
	}
	// franz-go checks its RetryTimeout only between attempts, so each of these needs a limit, too.
	attempt := kgo.RequestTimeoutOverhead(min(max(r.Timeout, time.Second), DefaultTimeout))
	opts = append([]kgo.Opt{kgo.SoftwareNameAndVersion("troupe", softwareVersion()), attempt}, opts...)
	cl, err := clientinternal.ConnectKafka(ctx, "kafka://"+hosts, append(common, withSilenceLimit(r.Timeout)), opts...)
	if err != nil {
		return nil, r.unconnected(err)
	}
	return cl, nil
}

// Admin is connect for commands that send only admin requests.
func (r *Remote) Admin(ctx context.Context) (*kadm.Client, error) {
	return r.AsAdmin(r.Connect(ctx))
}

func (r *Remote) AsAdmin(cl *kgo.Client, err error) (*kadm.Client, error) {
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(cl)
	admin.SetTimeoutMillis(int32(r.Timeout.Milliseconds()))
	return admin, nil
}

// AwaitTopic lets all nodes learn of a new topic, for a command that can do without Kafka's protocol. So it is no error if that fails.
func (r *Remote) AwaitTopic(ctx context.Context, name string) {
	connecting, cancel := context.WithTimeout(ctx, propagation.Limit)
	defer cancel()
	if cl, err := r.Connect(connecting); err == nil {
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
	return strings.Trim(strings.Map(keep, version.ThisBuild().Version), "-.")
}

// FindTopic is kafkaclient.TopicNamed over any protocol.
func FindTopic(ctx context.Context, c client.Client, name string) (client.TopicInfo, error) {
	t, err := c.Admin().Topic(ctx, name)
	if errors.Is(err, client.ErrUnknownTopic) {
		return t, kafkaclient.NoTopic(name)
	}
	return t, err
}

// WithoutLeader replaces the error of a partition without a leader by one that says where to look for the reason.
func WithoutLeader(topic string, err error) error {
	if errors.Is(err, kerr.LeaderNotAvailable) {
		return fmt.Errorf("a partition of %s has no leader; `troupe partition describe %s` says why (LEADER_NOT_AVAILABLE)", topic, topic)
	}
	return err
}

// TopicID formats a topic id as Kafka's tools do.
func TopicID(id kadm.TopicID) string { return msg.TopicID(id).String() }

// EachOf joins errors, sorted by the names of what they concern, one per line.
func EachOf(errs map[string]error) error {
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

// AsCluster returns a client that asks nodes at once, and waits for each at most --timeout.
func (r *Remote) AsCluster(cl *kgo.Client) kafkaclient.Cluster {
	return kafkaclient.Cluster{Client: cl, Timeout: r.Timeout}
}

// FindsLeadersSoon makes a client look up a topic again after a failure, instead of using what it got seconds ago.
var FindsLeadersSoon = kgo.MetadataMinAge(100 * time.Millisecond)
