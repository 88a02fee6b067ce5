package serde

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// Registry is the connection to a schema registry. Any number of serdes can share one.
type Registry schemaclient.Client

// RegistryError is an error response of a registry. It has the HTTP Status, Confluent's error Code, such as 40401 for an unknown
// subject or 409 for an incompatible schema, and a Message.
type RegistryError = schemaclient.Error

// NewRegistry returns a Registry for a URL such as http://localhost:8080, or for several of one registry, separated by commas. A URL
// that ends in /contexts/NAME selects that context. It sends no request.
//
// A request that fails for a reason that may be temporary is tried at each URL, up to three times. Redirects are not followed.
// Credentials are sent as they are, so use https:// on networks that others can read.
func NewRegistry(urls string, opts ...Option) (*Registry, error) {
	c := options{URLs: urls}
	for _, opt := range opts {
		opt(&c)
	}
	r, err := schemaclient.New(schemaclient.Config(c))
	return (*Registry)(r), err
}

// Close closes the idle connections to the registry.
func (r *Registry) Close() { (*schemaclient.Client)(r).Close() }

// Option configures a Registry.
type Option func(*options)

type options schemaclient.Config

// WithPassword uses HTTP basic authentication, as does a URL with USER:PASSWORD@.
func WithPassword(user, password string) Option {
	return func(o *options) { o.User, o.Password = user, password }
}

// WithToken uses bearer authentication. get returns a valid token, and is called for each request.
func WithToken(get func(context.Context) (string, error)) Option {
	return func(o *options) { o.Token = get }
}

// WithTLS sets the CAs, and the certificate for mutual TLS. The URLs must begin with https://. By default, the system's CAs are trusted.
func WithTLS(c *tls.Config) Option { return func(o *options) { o.TLS = c } }

// WithTimeout sets how long one attempt of a request may take. The default is 30 seconds.
func WithTimeout(d time.Duration) Option { return func(o *options) { o.Timeout = d } }

// WithDialer opens connections with dial, and without the proxy that the environment may name.
func WithDialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) Option {
	return func(o *options) { o.Dial = dial }
}
