package access

import (
	"context"
	"errors"
	"time"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/quota"
)

// loginTimeout limits how long the verification of a login may take.
const loginTimeout = 10 * time.Second

// login is a client that is logged in.
type login struct {
	session    auth.Session
	disconnect func()
}

var errNoCredentials = auth.Refuse("it sent no user, token or certificate, and this listener needs one")

// login admits a client or rejects it. Clients give up after an authorization violation, so a failure that says nothing about the
// credentials closes the connection without one.
func (a *API) login(q *server.Login) (server.Admission, error) {
	admitted, err := a.admit(q)
	if wrong := new(auth.LoginError); err != nil && !errors.As(err, &wrong) {
		q.Disconnect()
	}
	return admitted, err
}

// admit verifies a login, and puts the client into the account of its principal.
func (a *API) admit(q *server.Login) (server.Admission, error) {
	ctx, cancel := context.WithTimeout(q.Context, loginTimeout)
	defer cancel()
	session, err := a.verify(ctx, q)
	if err != nil {
		return server.Admission{}, err
	}
	client := &auth.Client{Principal: session.Principal, Address: q.Address, ID: consume.ClientID, Groups: session.ConnectionGroups()}
	acc, err := a.enter(client, q.Dial)
	if err != nil {
		return server.Admission{}, err
	}
	l := &login{session: session, disconnect: q.Disconnect}
	a.mu.Lock()
	a.logins[l] = struct{}{}
	a.mu.Unlock()
	if !a.o.Authority.Valid(session) { // it changed in the meantime, before the login was registered
		a.leave(acc, l)
		return server.Admission{}, auth.Refuse("the credentials were revoked")
	}
	if err := a.o.Authority.Stale(); err != nil { // the same, since the listener accepted the connection
		a.leave(acc, l)
		return server.Admission{}, err
	}
	return server.Admission{Account: acc.name, Expires: session.Expires, Limit: a.o.Quotas.Meter(acc.client, quota.Produced),
		User: session.Principal.Name, Paused: acc.pauses.resumed, Left: func() { a.leave(acc, l) },
		Tailed: func(subjects []string) { a.beginTails(acc, subjects) }}, nil
}

func (a *API) verify(ctx context.Context, q *server.Login) (auth.Session, error) {
	switch {
	case q.Token != "":
		return a.o.Authority.LoginWithToken(ctx, q.Token)
	case q.User != "":
		return a.o.Authority.LoginWithPassword(ctx, q.Address, q.User, q.Password)
	case len(q.Certificates) > 0:
		return a.o.Authority.LoginWithCertificate(q.Certificates, a.o.Certificates)
	}
	if a.o.Anonymous {
		return auth.Session{Principal: auth.Anonymous}, nil
	}
	return auth.Session{}, errNoCredentials
}

// rightsChanged is called after each change of rules and users. It does not block.
func (a *API) rightsChanged() {
	a.generation.Add(1)
	a.o.Clock.AfterFunc(0, a.disconnectInvalid)
}

// disconnectInvalid disconnects the clients whose logins are no longer valid, and all if the node is stale.
func (a *API) disconnectInvalid() {
	stale := a.o.Authority.Stale() != nil
	a.mu.Lock()
	var gone []*login
	for l := range a.logins {
		if stale || !a.o.Authority.Valid(l.session) {
			gone = append(gone, l)
		}
	}
	a.mu.Unlock()
	for _, l := range gone {
		if !stale {
			a.o.Log.Info().Stringer("principal", l.session.Principal).
				Msg("a NATS client is disconnected: its credentials are no longer valid")
		}
		l.disconnect()
	}
}
