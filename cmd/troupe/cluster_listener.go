package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	httpapi "github.com/troupe/troupe/gateway/http"
)

// derivedTimeout limits the wait for a listener whose address was derived from --bootstrap. A firewall may drop the request.
const derivedTimeout = 5 * time.Second

// listenerChoice is the state of the search for an HTTP listener of the cluster that --bootstrap names.
type listenerChoice struct {
	defaulted bool // TROUPE_OPERATOR is not set
	// exact means that the command must not go to another node than that of --operator.
	exact  bool
	chosen bool
	failed error
}

// serverID is the response to GET serverIDPath, with which a schema registry names its cluster.
type serverID struct {
	Scope struct {
		Clusters struct {
			Kafka string `json:"kafka-cluster"`
		}
	}
}

const serverIDPath = "/v1/metadata/id"

// clusterID returns the id of the cluster at --bootstrap.
func (r *remote) clusterID(ctx context.Context) (string, error) {
	if r.knownCluster != "" {
		return r.knownCluster, nil
	}
	admin, err := r.admin(ctx)
	if err != nil {
		return "", err
	}
	defer admin.Close()
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	m, err := retried(ctx, r.timeout, func() (kadm.Metadata, error) { return admin.BrokerMetadata(ctx) })
	if err == nil && m.Cluster == "" {
		err = errors.New("the node has not joined its cluster yet")
	}
	if err != nil {
		return "", fmt.Errorf("getting the id of the cluster at %s: %w", r.bootstrap, err)
	}
	return m.Cluster, nil
}

// namesListener reports whether the user has given --operator or its variable.
func (o *operator) namesListener() bool { return !o.listener.defaulted || o.flags.Changed("operator") }

// namesBootstrap reports whether the user has named a cluster. The flags must be resolved.
func (o *operator) namesBootstrap() bool {
	variable, _ := o.shell.lookup("TROUPE_BOOTSTRAP")
	return variable != "" || o.resolved.bootstrap != "" || o.flags.Changed("bootstrap")
}

// connect is that of remote, but fails if only --operator was given, and the default of --bootstrap is another cluster.
func (o *operator) connect(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	cl, err := o.remote.connect(ctx, opts...)
	if err != nil || !o.namesListener() || o.namesBootstrap() {
		return cl, err
	}
	if err := o.checkNamedListener(ctx); errors.Is(err, errOtherCluster) {
		cl.Close()
		return nil, err
	}
	return cl, nil
}

// admin is that of remote, with the check of connect.
func (o *operator) admin(ctx context.Context) (*kadm.Client, error) {
	return o.asAdmin(o.connect(ctx))
}

// chooseListener makes sure that o.http belongs to the cluster of --bootstrap. It precedes each request by HTTP.
func (o *operator) chooseListener(ctx context.Context) error {
	if o.listener.chosen {
		return o.listener.failed
	}
	if _, err := o.resolve(); err != nil {
		return err
	}
	switch {
	case !o.namesListener():
		o.listener.failed = o.findListener(ctx)
	case o.namesBootstrap():
		if err := o.checkNamedListener(ctx); err != nil {
			return err
		}
	}
	o.listener.chosen = true
	return o.listener.failed
}

var errOtherCluster = errors.New("give a --bootstrap and an --operator of the same cluster")

// checkNamedListener compares the clusters of --operator and --bootstrap. If one of them is unknown, as during a recovery, the user's
// choice stands.
func (o *operator) checkNamedListener(ctx context.Context) error {
	want, err := o.clusterID(ctx)
	if err != nil {
		if o.flags.Changed("bootstrap") && !o.flags.Changed("operator") { // the variable may be for another cluster
			return fmt.Errorf("%w; to use the HTTP listener of TROUPE_OPERATOR nevertheless, give --operator %s", err, o.http)
		}
		return nil
	}
	got, err := o.clusterAt(ctx, o.http, o.timeout, true)
	if got != "" && got != want {
		return fmt.Errorf("the HTTP listener at %s belongs to cluster %s, but %s to cluster %s: %w", o.http, got, o.bootstrap, want,
			errOtherCluster)
	}
	return err
}

// findListener keeps the default of --operator if that belongs to the cluster. Otherwise it tries the listener of the --bootstrap node.
func (o *operator) findListener(ctx context.Context) error {
	host, _, _ := net.SplitHostPort(firstAddress(o.bootstrap))
	local := isThisMachine(ctx, host)
	// A node of this machine with the default ports is that of both flags, unless the ids say otherwise.
	_, port, _ := net.SplitHostPort(httpListenerOf(o.bootstrap, false))
	presumed := local && net.JoinHostPort("localhost", port) == o.http
	want, err := o.clusterID(ctx)
	if err != nil && presumed {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w; to use an HTTP listener without comparing its cluster, give --operator", err)
	}
	got, err := o.clusterAt(ctx, o.http, o.timeout, local)
	if got == want || got == "" && err == nil && presumed {
		return nil
	}
	derived := httpListenerOf(o.bootstrap, o.resolved.user != "" || o.resolved.tokenFile != "")
	if derived != "" && !o.listener.exact {
		if id, _ := o.clusterAt(ctx, derived, min(o.timeout, derivedTimeout), true); id == want {
			o.http = derived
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
		"nodes have one)", o.bootstrap, o.http, verdict)
}

// clusterAt returns the id of the cluster that an HTTP listener belongs to, or "" if it does not say. The error is for one that does not
// respond. Credentials are sent only if the listener is trusted, and does not say without them.
func (o *operator) clusterAt(ctx context.Context, address string, limit time.Duration, trusted bool) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, o.resolved.url(address)+"/healthz", nil)
	if err != nil {
		return "", misusef("--operator %s: %w", address, err)
	}
	probe := operator{remote: o.remote, http: address, listener: listenerChoice{chosen: true}}
	a, err := o.resolved.httpClient().Do(q)
	if err != nil {
		return "", probe.unreachableByHTTP(err)
	}
	a.Body.Close()
	if id := a.Header.Get(httpapi.ClusterHeader); id != "" {
		return id, nil
	}
	askers := []*access{{tls: o.resolved.tls}}
	if trusted {
		askers = append(askers, o.resolved)
	}
	for _, probe.resolved = range askers {
		var server serverID
		if probe.ask(ctx, http.MethodGet, serverIDPath, nil, &server) == nil {
			return server.Scope.Clusters.Kafka, nil
		}
	}
	return "", nil
}

// isThisMachine reports whether a host resolves to an address of this machine.
func isThisMachine(ctx context.Context, host string) bool {
	if isLoopbackHost(host) {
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
