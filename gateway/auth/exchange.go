package auth

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// scramNames are the names of the SCRAM mechanisms.
var scramNames = map[msg.ScramMechanism]string{msg.ScramSHA256: "SCRAM-SHA-256", msg.ScramSHA512: "SCRAM-SHA-512"}

// maxCredentialBytes limits a SASL message and a JWT, also when a client re-authenticates or a listener accepts larger frames. It is
// Kafka's default of sasl.server.max.receive.size.
const maxCredentialBytes = 512 << 10

func errTooLarge(size int) error {
	return &LoginError{fmt.Sprintf("credentials of %d bytes: want at most %d", size, maxCredentialBytes)}
}

// Exchange is a login with SASL, from the server's side.
type Exchange struct {
	Mechanism string
	steps     interface {
		step(ctx context.Context, message []byte) (answer []byte, done bool, err error)
		result() Session
	}
}

// Step answers a message of the client. Once done is true, Session returns who logged in. An error ends the exchange; a
// *LoginError may be sent to the client. Step may take a while, until ctx ends.
func (e *Exchange) Step(ctx context.Context, message []byte) (answer []byte, done bool, err error) {
	if len(message) > maxCredentialBytes {
		return nil, true, errTooLarge(len(message))
	}
	return e.steps.step(ctx, message)
}

// Session returns the result of the exchange.
func (e *Exchange) Session() Session { return e.steps.result() }

// Mechanisms returns the SASL mechanisms that clients of a Kafka listener may use. Those of sasl.enabled.mechanisms that are
// not supported are left out. If none remains, as with Kafka's default, all are enabled.
func (a *Authority) Mechanisms(listener string) []string {
	var enabled []string
	for name := range strings.SplitSeq(ListenerConfig(a.o.Static, listener, "", "sasl.enabled.mechanisms"), ",") {
		if name = strings.TrimSpace(name); a.start(listener, name, netip.Addr{}) != nil {
			enabled = append(enabled, name)
		}
	}
	if enabled != nil {
		return enabled
	}
	enabled = []string{Plain, scramNames[msg.ScramSHA256], scramNames[msg.ScramSHA512]}
	if a.logins.tokensOf(listener).enabled() {
		enabled = append(enabled, OAuthBearer)
	}
	return enabled
}

// Begin starts the login of a client at an address, with a mechanism that Mechanisms lists.
func (a *Authority) Begin(listener, mechanism string, from netip.Addr) (*Exchange, error) {
	for _, name := range a.Mechanisms(listener) {
		if name == mechanism {
			return a.start(listener, name, from), nil
		}
	}
	return nil, &LoginError{fmt.Sprintf("SASL mechanism %.40q is not enabled", mechanism)}
}

// start starts a login, or returns nil if the mechanism is not supported.
func (a *Authority) start(listener, mechanism string, from netip.Addr) *Exchange {
	e := &Exchange{Mechanism: mechanism}
	switch mechanism {
	case Plain:
		e.steps = &plain{authority: a, listener: listener, from: from}
	case scramNames[msg.ScramSHA256]:
		e.steps = &scram{authority: a, mechanism: msg.ScramSHA256, from: from}
	case scramNames[msg.ScramSHA512]:
		e.steps = &scram{authority: a, mechanism: msg.ScramSHA512, from: from}
	case OAuthBearer:
		if !a.logins.tokensOf(listener).enabled() {
			return nil
		}
		e.steps = &oauth{authority: a, tokens: a.logins.tokensOf(listener)}
	default:
		return nil
	}
	return e
}

// plain is a login in which the client sends its password (RFC 4616).
type plain struct {
	authority *Authority
	listener  string
	from      netip.Addr
	session   Session
}

func (p *plain) step(ctx context.Context, message []byte) (answer []byte, done bool, err error) {
	fields := bytes.SplitN(message, []byte{0}, 4)
	if len(fields) != 3 {
		return nil, true, &LoginError{"the message is not one of SASL/PLAIN"}
	}
	other, user, password := string(fields[0]), string(fields[1]), string(fields[2])
	if other != "" && other != user {
		return nil, true, &LoginError{"a client can't authenticate on behalf of another user"}
	}
	p.session, err = p.authority.loginWithPassword(ctx, p.listener, p.from, user, password)
	return nil, true, err
}

func (p *plain) result() Session { return p.session }
