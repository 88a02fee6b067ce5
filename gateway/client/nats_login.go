package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/clock"
)

// maxLoginInterval is the longest interval at which a client that is not let in any more tries again.
const maxLoginInterval = time.Second

// natsLogin returns the options for TLS and for the login.
func (b *natsBackend) natsLogin() ([]nats.Option, error) {
	c := b.cfg
	if err := c.login.check(); err != nil {
		return nil, err
	}
	// A connected client keeps trying, because the reason may pass: a user that a node does not know yet, or a token
	// that is renewed.
	options := []nats.Option{
		nats.IgnoreAuthErrorAbort(), nats.CustomReconnectDelay(b.reconnectDelay),
		nats.ReconnectErrHandler(func(_ *nats.Conn, err error) { b.noteError(err) }),
	}
	if c.tls != nil {
		options = append(options, nats.Secure(c.tls))
	}
	switch {
	case c.login.token != nil:
		options = append(options, nats.TokenHandler(b.token))
	case c.login.user != "":
		options = append(options, nats.UserInfo(c.login.user, c.login.password))
	}
	return options, nil
}

// token returns a token for the next connection. Without one, the login fails, and explain returns the reason.
func (b *natsBackend) token() string {
	ctx, cancel := b.cfg.withTimeout(context.Background())
	defer cancel()
	token, err := b.cfg.login.token(ctx)
	if err != nil {
		b.cfg.lossLog().Warn("no token for authentication", "error", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.noToken = err
	return token
}

// explain is config.explain, for a connection whose login may have lacked a token.
func (b *natsBackend) explain(err error) error {
	b.mu.Lock()
	noToken := b.noToken
	b.mu.Unlock()
	if noToken != nil && errors.Is(err, nats.ErrAuthorization) {
		return &Error{Code: ErrLogin.Code, Name: ErrLogin.Name, Message: "there is no token for authentication: " + noToken.Error()}
	}
	return b.cfg.explain(err)
}

// reconnectDelay returns how long to wait before all servers are tried again.
func (b *natsBackend) reconnectDelay(attempts int) time.Duration {
	if b.refusal() != nil {
		return clock.Backoff(reconnectInterval, maxLoginInterval, attempts)
	}
	return reconnectInterval + rand.N(reconnectJitter)
}

// noteError remembers that a login was refused, until there is a new connection. An expiry is no refusal, since the next token is fresh.
func (b *natsBackend) noteError(err error) {
	if !errors.Is(err, nats.ErrAuthorization) && !errors.Is(err, nats.ErrAuthRevoked) {
		return
	}
	refused := b.explain(err)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refused = refused
}

// refusal returns why the client is not connected, if that is because of its login.
func (b *natsBackend) refusal() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.refused
}
