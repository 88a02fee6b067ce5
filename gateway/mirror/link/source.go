package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/client"
)

// requestTimeout is how long a link waits for a response, in either cluster.
const requestTimeout = 5 * time.Second

// clientAdvice matches the options and flags that the client's errors name. Those of the command concern this cluster.
var clientAdvice = regexp.MustCompile(` \([^()]*With\w+, --[^()]+\)`)

// connector returns what connects to a link's source.
func (m *Manager) connector(link *msg.ClusterLink) func(context.Context, ...kgo.Opt) (*kgo.Client, error) {
	return func(ctx context.Context, franz ...kgo.Opt) (*kgo.Client, error) {
		opts, err := clientOptions(&link.Credentials)
		if err != nil {
			return nil, err
		}
		opts = append(opts, client.WithName("troupe-link-"+link.Name), client.WithTimeout(requestTimeout), client.WithDialer(m.dial))
		cl, err := client.ConnectKafka(ctx, "kafka://"+link.Settings.Bootstrap, opts,
			append(franz, kgo.MetadataMinAge(100*time.Millisecond))...)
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
	if m.o.DialAddress != nil {
		address = m.o.DialAddress(address)
	}
	return (&net.Dialer{Timeout: requestTimeout}).DialContext(ctx, network, address)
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
