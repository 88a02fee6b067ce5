package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/gateway/mirror/cloudauth"
)

// requestTimeout is how long a link waits for a response, in either cluster.
const requestTimeout = 5 * time.Second

// clientAdvice matches the options and flags that the client's errors name. Those of the command concern this cluster.
var clientAdvice = lazyregexp.New(` \([^()]*With\w+, --[^()]+\)`)

// connector returns what connects to a link's source.
func (m *Manager) connector(link *msg.ClusterLink) func(context.Context, ...kgo.Opt) (*kgo.Client, error) {
	opts, shared, err := m.login(&link.Credentials) // once, so that all connections share a token
	opts = append(opts, client.WithName("troupe-link-"+link.Name), client.WithTimeout(requestTimeout), client.WithDialer(m.dial))
	shared = append(shared, kgo.MetadataMinAge(100*time.Millisecond))
	return func(ctx context.Context, franz ...kgo.Opt) (*kgo.Client, error) {
		if err != nil {
			return nil, err
		}
		cl, err := clientinternal.ConnectKafka(ctx, "kafka://"+link.Settings.Bootstrap, opts, slices.Concat(franz, shared)...)
		err = cloudauth.Explain(link.Credentials.Mechanism, err)
		if err != nil && clientAdvice.MatchString(err.Error()) {
			return nil, fmt.Errorf("the source: %s; a link takes its credentials from a file of client properties",
				clientAdvice.ReplaceAllString(err.Error(), ""))
		} else if err != nil {
			return nil, fmt.Errorf("the source: %w", err)
		}
		return cl, nil
	}
}

func (m *Manager) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return m.o.Dial(ctx, network, address)
}

// login returns the options for credentials, if this node's config allows them. Each node checks that before it connects.
func (m *Manager) login(c *msg.LinkCredentials) ([]client.Option, []kgo.Opt, error) {
	opts, err := clientOptions(c)
	if err != nil || !cloudauth.Handles(c.Mechanism) {
		return opts, nil, err
	}
	mechanism, err := cloudauth.New(c, m.clock, os.LookupEnv)
	switch tokenURLs, nodeRole := m.o.Admin.Configs.LinkPolicy(); {
	case err != nil:
		return nil, nil, fmt.Errorf("invalid credentials: %w", err)
	case c.Mechanism == cloudauth.OAuth && !slices.Contains(tokenURLs, c.TokenURL):
		return nil, nil, fmt.Errorf("node %d does not allow the token URL %q: add it to %s in the config of every node", m.o.Node,
			redact.URLs(c.TokenURL), configs.LinkTokenURLs)
	case c.Mechanism == cloudauth.IAM && c.User == "" && !nodeRole:
		return nil, nil, fmt.Errorf("node %d does not let links use its AWS role: give the link an access key, or set %s=true in the "+
			"config of every node", m.o.Node, configs.LinkNodeRole)
	}
	return opts, []kgo.Opt{kgo.SASL(mechanism)}, nil
}

func clientOptions(c *msg.LinkCredentials) (opts []client.Option, err error) {
	for _, text := range []string{c.Authorities, c.Certificate, c.Key} {
		if text != "" && (!c.TLS || !certificates.IsPEM(text)) { // anything else would be taken for a file of this node
			return nil, errors.New("invalid credentials: want certificates and keys as texts in PEM format, and TLS with them")
		}
	}
	if c.TLS {
		settings, err := certificates.NewTLS(c.Authorities, c.Certificate, c.Key)
		if err != nil {
			return nil, fmt.Errorf("invalid credentials: %w", err)
		}
		if c.AnyName {
			certificates.AcceptAnyName(settings)
		}
		opts = append(opts, client.WithTLS(settings))
	}
	switch {
	case c.Mechanism != cloudauth.OAuth && c.TokenURL+c.Scope+c.Extensions != "":
		return nil, errors.New("invalid credentials: a token URL, a scope and extensions need the mechanism OAUTHBEARER")
	case cloudauth.Handles(c.Mechanism):
		return opts, nil
	case (c.User == "") != (c.Password == ""):
		return nil, errors.New("invalid credentials: want both a user and a password, or neither")
	case c.User == "":
		return opts, nil
	case c.Delegated:
		opts = append(opts, client.WithDelegationToken(c.User, c.Password))
	default:
		opts = append(opts, client.WithPassword(c.User, c.Password))
	}
	if c.Mechanism != "" {
		opts = append(opts, client.WithMechanism(c.Mechanism))
	}
	return opts, nil
}
