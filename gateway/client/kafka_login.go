package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/actors/redact"
)

// connectFranz implements clientinternal.ConnectKafka.
func connectFranz(ctx context.Context, url string, opts []Option, franz []kgo.Opt) (*kgo.Client, error) {
	cfg := configure(opts)
	scheme, hosts, err := splitURL(url)
	if err != nil {
		return nil, err
	}
	if scheme != "kafka" {
		return nil, fmt.Errorf("%w: %s is no URL of Kafka's protocol, such as kafka://localhost:9092", ErrOption, redact.URLs(url))
	}
	franz = append([]kgo.Opt{kgo.WithHooks(&seedReplacement{})}, franz...)
	if cfg.silenceLimit == 0 {
		return (&kafkaBackend{cfg: &cfg, seeds: seeds{all: hosts}}).connect(ctx, franz...)
	}
	b := newWatchingBackend(hosts, &cfg)
	return b.connectAndWatch(ctx, append(franz, kgo.WithHooks(b.nodes))...)
}

// connect returns a client that has reached a node.
func (b *kafkaBackend) connect(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	cl, err := b.newKafkaClient(opts...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := b.cfg.withTimeout(ctx)
	defer cancel()
	if err := b.seeds.reach(ctx, cl, func(err error) bool { return b.cfg.explain(err) != nil }); err != nil {
		cl.Close()
		explained := b.cfg.explain(err)
		if explained == nil && closedByPeer(err) {
			explained = b.explainClosed(ctx, err)
		}
		if explained != nil {
			return nil, fmt.Errorf("connecting to kafka://%v: %w", b.seeds.all, explained)
		}
		return nil, fmt.Errorf("connecting to kafka://%v: %w; is a broker running there?", b.seeds.all, err)
	}
	return cl, nil
}

// kafkaLogin returns the options for TLS and for the login.
func (c *config) kafkaLogin() ([]kgo.Opt, error) {
	var opts []kgo.Opt
	switch {
	case c.tls != nil:
		opts = append(opts, kgo.Dialer(c.dialTLS))
	case c.dial != nil:
		opts = append(opts, kgo.Dialer(c.dial))
	}
	if err := c.login.check(); err != nil {
		return nil, err
	}
	if c.login.token != nil {
		return append(opts, kgo.SASL(oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			token, err := c.login.token(ctx)
			return oauth.Auth{Token: token}, err
		}))), nil
	}
	if c.login.user == "" {
		return opts, nil
	}
	names, err := c.mechanisms()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		opts = append(opts, kgo.SASL(c.login.withMechanism(name)))
	}
	return opts, nil
}

func (l *login) withMechanism(name string) sasl.Mechanism {
	secret := scram.Auth{User: l.user, Pass: l.password, IsToken: l.delegated}
	switch name {
	case "SCRAM-SHA-256":
		return secret.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return secret.AsSha512Mechanism()
	}
	return plain.Auth{User: l.user, Pass: l.password}.AsMechanism()
}

// handshakeTimeout limits the time for connecting and for the handshake of TLS, also if the node never answers.
const handshakeTimeout = 10 * time.Second

// dialTLS opens a connection with TLS. Its errors are a *handshakeError if the node was reached.
func (c *config) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	dial := c.dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	settings := c.tls.Clone()
	if settings.ServerName == "" {
		settings.ServerName, _, _ = net.SplitHostPort(address)
	}
	encrypted := tls.Client(conn, settings)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // the handshake's error says more
		return nil, &handshakeError{err}
	}
	return encrypted, nil
}

// handshakeError is the error of a handshake of TLS.
type handshakeError struct{ err error }

func (e *handshakeError) Error() string { return "TLS handshake: " + e.err.Error() }

func (e *handshakeError) Unwrap() error { return e.err }
