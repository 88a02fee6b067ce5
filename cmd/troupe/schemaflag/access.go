package schemaflag

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clientconfig"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// Registry is how a command reaches the schema registry.
type Registry struct {
	remote *cli.Remote
	URL    string // of --registry
	// withheld is why the cluster's credentials are not sent, if there are some.
	withheld string
	// user is whose password is sent, unless the URL has credentials of its own.
	user string
}

// AddRegistryFlag adds --registry to a command that has the flags of r. The variable is not its default, as the help would show a password.
func AddRegistryFlag(c *cobra.Command, r *cli.Remote, a *Registry) {
	a.remote = r
	c.Flags().StringVar(&a.URL, "registry", "", "the `URL` of the schema registry ("+cli.RegistryVariable+"); default: "+
		"schema.registry.url of --client-config, or the HTTP listener of the --bootstrap node")
}

// registrySource is where the URL of the registry came from.
type registrySource int

const (
	registryGiven registrySource = iota
	registryFromFile
	registryDerived
)

// registryPlan is what the flags, the variables and --client-config say about the registry.
type registryPlan struct {
	config   schemaclient.Config
	source   registrySource
	withheld string
}

// Connect returns a client of the registry. If nobody has named its URL, it is checked to belong to the cluster.
func (a *Registry) Connect(ctx context.Context) (*schemaclient.Client, error) {
	p, err := a.plan()
	if err != nil {
		return nil, err
	}
	if p.source == registryDerived && a.remote.IsOtherProgram(ctx, p.config.URLs) {
		return nil, fmt.Errorf("%s is not the HTTP listener of a node, so it gets no credentials; name the schema registry with --registry",
			p.config.URLs)
	}
	registry, err := schemaclient.New(p.config)
	if err != nil {
		return nil, cli.Misuse(err)
	}
	a.withheld, a.user = p.withheld, p.config.User
	if p.source == registryDerived && !strings.HasPrefix(a.remote.Bootstrap, "nats://") {
		if err := a.CheckCluster(ctx, registry); err != nil {
			registry.Close()
			return nil, err
		}
	}
	return registry, nil
}

// CheckCluster returns an error unless the registry is that of --bootstrap. The ids of another one would name the wrong schemas.
func (a *Registry) CheckCluster(ctx context.Context, registry *schemaclient.Client) error {
	want, err := a.remote.ClusterID(ctx)
	if err != nil {
		return err
	}
	var server cli.ServerID
	err = registry.Do(ctx, http.MethodGet, cli.ServerIDPath, nil, &server)
	if e, ok := errors.AsType[*schemaclient.Error](err); err != nil && (!ok || e.Status != http.StatusNotFound) {
		return a.Explain(err)
	}
	if server.Scope.Clusters.Kafka != want {
		return fmt.Errorf("%s is not known to be the schema registry of the cluster at %s; name the registry with --registry", registry,
			a.remote.Bootstrap)
	}
	return nil
}

func (a *Registry) plan() (p registryPlan, err error) {
	if _, err := a.remote.Resolve(); err != nil {
		return p, err
	}
	who, file := a.remote.Resolved, &clientconfig.Config{}
	if a.remote.Config != "" {
		if file, err = clientconfig.Read(a.remote.Config); err != nil {
			return p, cli.Misuse(err)
		}
	}
	if p.config.URLs, p.source, err = a.find(who, file.Registry.URL); err != nil {
		return p, err
	}
	urls, err := schemaclient.ParseURLs(p.config.URLs)
	if err != nil {
		return p, cli.Misuse(err)
	}
	p.config.Timeout = a.remote.Timeout
	if !slices.ContainsFunc(urls, func(u *url.URL) bool { return u.Scheme != "https" }) {
		p.config.TLS = who.TLS
	}
	switch own := file.Registry; {
	case slices.ContainsFunc(urls, func(u *url.URL) bool { return u.User != nil }):
	case p.source == registryFromFile && own.Token != "":
		p.config.Token = func(context.Context) (string, error) { return own.Token, nil }
	case p.source == registryFromFile && own.User != "":
		p.config.User, p.config.Password = own.User, own.Password
	case who.User == "" && who.TokenFile == "":
	default:
		if p.withheld = whyWithheld(urls, p.source, a.remote.Bootstrap); p.withheld != "" {
			break
		}
		if p.config.User, p.config.Password = who.User, who.Password; who.TokenFile != "" {
			p.config.Token = func(context.Context) (string, error) { return cli.ReadSecret(who.TokenFile) }
		}
	}
	return p, nil
}

// find returns the URLs of the registry.
func (a *Registry) find(who *cli.Access, ofFile string) (string, registrySource, error) {
	variable := func(name string) string { text, _ := a.remote.Shell.Lookup(name); return strings.TrimSpace(text) }
	given := cmp.Or(a.URL, variable(cli.RegistryVariable))
	if given == "" && ofFile == "" && !a.remote.Flags.Changed("bootstrap") { // otherwise the variable may be for another cluster
		given = variable("TROUPE_OPERATOR")
	}
	switch {
	case given != "":
		all := strings.Split(given, ",")
		for i := range all {
			all[i] = who.URL(strings.TrimSpace(all[i]))
		}
		return strings.Join(all, ","), registryGiven, nil
	case ofFile != "":
		return ofFile, registryFromFile, nil
	}
	address := cli.HTTPListenerOf(a.remote.Bootstrap, who.User != "" || who.TokenFile != "")
	if address == "" {
		return "", 0, cli.Misusef("the schema registry of %s is not known: give --registry URL, or set %s; each node has a registry on "+
			"its HTTP listener", a.remote.Bootstrap, cli.RegistryVariable)
	}
	return who.URL(address), registryDerived, nil
}

// whyWithheld returns why the credentials for the cluster must not be sent to the registry, or "".
func whyWithheld(urls []*url.URL, source registrySource, bootstrap string) string {
	var hosts []string
	for address := range strings.SplitSeq(strings.NewReplacer("kafka://", "", "nats://", "").Replace(bootstrap), ",") {
		host, _, _ := net.SplitHostPort(strings.TrimSpace(address))
		hosts = append(hosts, host)
	}
	for _, u := range urls {
		switch {
		case source == registryFromFile && !slices.Contains(hosts, u.Hostname()):
			return fmt.Sprintf("%s is not a host of --bootstrap: set basic.auth.user.info in --client-config, or give --registry",
				u.Hostname())
		case u.Scheme != "https" && !cli.IsLoopbackHost(u.Hostname()):
			return fmt.Sprintf("%s would receive them without encryption: use TLS, or put USER:PASSWORD@ into the URL of %s",
				u.Host, cli.RegistryVariable)
		}
	}
	return ""
}

// Explain adds the next step to the error of a request.
func (a *Registry) Explain(err error) error {
	e, responded := errors.AsType[*schemaclient.Error](err)
	switch {
	case errors.Is(err, schemaclient.ErrUnreachable):
		if text := clientinternal.ExplainTLS(err); text != "" {
			return fmt.Errorf("can't connect to the schema registry: %s", text)
		}
		return fmt.Errorf("%w; name another with --registry", err)
	case !responded:
		return err
	case a.withheld != "" && (e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden):
		return fmt.Errorf("%w; the cluster's credentials were not sent, because %s", err, a.withheld)
	case e.Status == http.StatusUnauthorized && a.user != "":
		return fmt.Errorf("the schema registry rejected the credentials of user %s: %w", a.user, err)
	case e.Status == http.StatusUnauthorized:
		return fmt.Errorf("%w; authenticate with --user, --token-file or --tls-cert, or with credentials in %s", err, cli.RegistryVariable)
	case e.Code == schemaclient.Denied:
		return cli.Denied(err)
	case e.Code == schemaclient.SubjectNotFound:
		return fmt.Errorf("%w; `troupe schema list` shows the subjects, and `troupe schema register` adds one", err)
	case e.Code == 0 && e.Status < http.StatusInternalServerError:
		return fmt.Errorf("%w; check --registry", err)
	}
	return err
}
