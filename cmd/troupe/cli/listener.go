package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	httpapi "github.com/troupe/troupe/gateway/http"
)

// derivedTimeout limits the wait for a listener whose address was derived from --bootstrap. A firewall may drop the request.
const derivedTimeout = 5 * time.Second

// ListenerChoice is the state of the search for an HTTP listener of the cluster that --bootstrap names.
type ListenerChoice struct {
	defaulted bool // TROUPE_OPERATOR is not set
	// Exact means that the command must not go to another node than that of --operator.
	Exact  bool
	Chosen bool
	Failed error
}

// ServerID is the response to GET ServerIDPath, with which a schema registry names its cluster.
type ServerID struct {
	Scope struct {
		Clusters struct {
			Kafka string `json:"kafka-cluster"`
		}
	}
}

const ServerIDPath = "/v1/metadata/id"

// ClusterID returns the id of the cluster at --bootstrap.
func (r *Remote) ClusterID(ctx context.Context) (string, error) {
	if r.KnownCluster != "" {
		return r.KnownCluster, nil
	}
	admin, err := r.Admin(ctx)
	if err != nil {
		return "", err
	}
	defer admin.Close()
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	m, err := Retried(ctx, r.Timeout, func() (kadm.Metadata, error) { return admin.BrokerMetadata(ctx) })
	if err == nil && m.Cluster == "" {
		err = errors.New("the node has not joined its cluster yet")
	}
	if err != nil {
		return "", fmt.Errorf("getting the id of the cluster at %s: %w", r.Bootstrap, err)
	}
	return m.Cluster, nil
}

// NamesListener reports whether the user has given --operator or its variable.
func (o *Operator) NamesListener() bool { return !o.Listener.defaulted || o.Flags.Changed("operator") }

// NamesBootstrap reports whether the user has named a cluster. The flags must be resolved.
func (o *Operator) NamesBootstrap() bool {
	variable, _ := o.Shell.Lookup("TROUPE_BOOTSTRAP")
	return variable != "" || o.Resolved.Bootstrap != "" || o.Flags.Changed("bootstrap")
}

// Connect is that of remote, but fails if only --operator was given, and the default of --bootstrap is another cluster.
func (o *Operator) Connect(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	cl, err := o.Remote.Connect(ctx, opts...)
	if err != nil || !o.NamesListener() || o.NamesBootstrap() {
		return cl, err
	}
	if err := o.checkNamedListener(ctx); errors.Is(err, ErrOtherCluster) {
		cl.Close()
		return nil, err
	}
	return cl, nil
}

// Admin is that of remote, with the check of connect.
func (o *Operator) Admin(ctx context.Context) (*kadm.Client, error) {
	return o.AsAdmin(o.Connect(ctx))
}

// ChooseListener makes sure that o.http belongs to the cluster of --bootstrap. It precedes each request by HTTP.
func (o *Operator) ChooseListener(ctx context.Context) error {
	if o.Listener.Chosen {
		return o.Listener.Failed
	}
	if _, err := o.Resolve(); err != nil {
		return err
	}
	switch {
	case !o.NamesListener():
		o.Listener.Failed = o.findListener(ctx)
	case o.NamesBootstrap():
		if err := o.checkNamedListener(ctx); err != nil {
			return err
		}
	}
	o.Listener.Chosen = true
	return o.Listener.Failed
}

var ErrOtherCluster = errors.New("give a --bootstrap and an --operator of the same cluster")

// checkNamedListener compares the clusters of --operator and --bootstrap. If one of them is unknown, as during a recovery, the user's
// choice stands.
func (o *Operator) checkNamedListener(ctx context.Context) error {
	want, err := o.ClusterID(ctx)
	if err != nil {
		if o.Flags.Changed("bootstrap") && !o.Flags.Changed("operator") { // the variable may be for another cluster
			return fmt.Errorf("%w; to use the HTTP listener of TROUPE_OPERATOR nevertheless, give --operator %s", err, o.HTTP)
		}
		return nil
	}
	got, err := o.clusterAt(ctx, o.HTTP, o.Timeout, true)
	if got != "" && got != want {
		return fmt.Errorf("the HTTP listener at %s belongs to cluster %s, but %s to cluster %s: %w", o.HTTP, got, o.Bootstrap, want,
			ErrOtherCluster)
	}
	return err
}

// findListener keeps the default of --operator if that belongs to the cluster. Otherwise it tries the listener of the --bootstrap node.
func (o *Operator) findListener(ctx context.Context) error {
	host, _, _ := net.SplitHostPort(firstAddress(o.Bootstrap))
	local := isThisMachine(ctx, host)
	// A node of this machine with the default ports is that of both flags, unless the ids say otherwise.
	_, port, _ := net.SplitHostPort(HTTPListenerOf(o.Bootstrap, false))
	presumed := local && net.JoinHostPort("localhost", port) == o.HTTP
	want, err := o.ClusterID(ctx)
	if err != nil && presumed && !o.IsOtherProgram(ctx, o.HTTP) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w; to use an HTTP listener without comparing its cluster, give --operator", err)
	}
	trusted := local && !o.IsOtherProgram(ctx, o.HTTP)
	got, err := o.clusterAt(ctx, o.HTTP, o.Timeout, trusted)
	if got == want || got == "" && err == nil && presumed && trusted {
		return nil
	}
	derived := HTTPListenerOf(o.Bootstrap, o.Resolved.User != "" || o.Resolved.TokenFile != "")
	if derived != "" && !o.Listener.Exact {
		ctx, cancel := context.WithTimeout(ctx, derivedTimeout)
		defer cancel()
		if id, _ := o.clusterAt(ctx, derived, o.Timeout, !o.IsOtherProgram(ctx, derived)); id == want {
			o.HTTP = derived
			return nil
		}
	}
	if err != nil {
		return err
	}
	verdict := "is not known to belong to it"
	if got != "" {
		verdict = "belongs to another cluster"
	}
	return fmt.Errorf("this command needs an HTTP listener of the cluster at %s, and %s %s; name one with --operator (only Troupe's "+
		"nodes have one)", o.Bootstrap, o.HTTP, verdict)
}

// IsOtherProgram reports whether the user's credentials must not go to an address that nobody has named, since it responds to a probe as
// no node does. Many programs use port 8080. One that can't be reached is left to the next request, whose error has the advice.
func (r *Remote) IsOtherProgram(ctx context.Context, address string) bool {
	who := r.Resolved
	if who.User == "" && who.TokenFile == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, who.URL(address)+"/healthz", nil)
	if err != nil {
		return false
	}
	a, err := who.HTTPClient().Do(q)
	if err != nil {
		return false
	}
	defer a.Body.Close()
	const healthy = "ok\n"
	body, _ := io.ReadAll(io.LimitReader(a.Body, int64(len(healthy))+1))
	return a.StatusCode != http.StatusOK || string(body) != healthy
}

// clusterAt returns the id of the cluster that an HTTP listener belongs to, or "" if it does not say. The error is for one that does not
// respond. Credentials are sent only if the listener is trusted, and does not say without them.
func (o *Operator) clusterAt(ctx context.Context, address string, limit time.Duration, trusted bool) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, o.Resolved.URL(address)+"/healthz", nil)
	if err != nil {
		return "", Misusef("--operator %s: %w", address, err)
	}
	probe := Operator{Remote: o.Remote, HTTP: address, Listener: ListenerChoice{Chosen: true}}
	a, err := o.Resolved.HTTPClient().Do(q)
	if err != nil {
		return "", probe.unreachableByHTTP(err)
	}
	a.Body.Close()
	if id := a.Header.Get(httpapi.ClusterHeader); id != "" {
		return id, nil
	}
	askers := []*Access{{TLS: o.Resolved.TLS}}
	if trusted {
		askers = append(askers, o.Resolved)
	}
	for _, probe.Resolved = range askers {
		var server ServerID
		if probe.Ask(ctx, http.MethodGet, ServerIDPath, nil, &server) == nil {
			return server.Scope.Clusters.Kafka, nil
		}
	}
	return "", nil
}

// isThisMachine reports whether a host resolves to an address of this machine.
func isThisMachine(ctx context.Context, host string) bool {
	if IsLoopbackHost(host) {
		return true
	}
	own, _ := net.InterfaceAddrs()
	found, _ := net.DefaultResolver.LookupIP(ctx, "ip", host)
	return slices.ContainsFunc(found, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(ip)
		})
	})
}

// HTTPListenerOf returns where the first node of --bootstrap has its HTTP listener if its ports are spaced as by default, or "". Only
// the default port itself gets credentials. It is also the only one for NATS, over which the cluster's id can't be compared.
func HTTPListenerOf(bootstrap string, authenticates bool) string {
	const kafkaPort = 9092
	isNATS := strings.HasPrefix(strings.TrimSpace(bootstrap), "nats://")
	host, text, err := net.SplitHostPort(firstAddress(bootstrap))
	port, _ := strconv.Atoi(text)
	if isNATS {
		port -= NATSPort
	}
	if err != nil || strings.ContainsAny(host, "@/") || port+HTTPPort <= 0 || port != kafkaPort && (authenticates || isNATS) {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(port+HTTPPort))
}

// firstAddress returns the first HOST:PORT of --bootstrap.
func firstAddress(bootstrap string) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(bootstrap, "kafka://"), ",")
	return strings.TrimPrefix(strings.TrimSpace(first), "nats://")
}
