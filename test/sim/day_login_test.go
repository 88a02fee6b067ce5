package sim_test

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/gateway/client"
)

// handshakeTimeout is the default of franz-go. That of nats.go, 2 s, is too short for a busy machine.
const handshakeTimeout = 10 * time.Second

// login is how a client authenticates, with the manual's settings for each library. It is nil in a cluster without authentication.
type login struct {
	// authority is the file of the CA, and tls trusts only that.
	authority      string
	tls            *tls.Config
	user, password string
	// token returns a fresh token. If it is nil, the client uses its password.
	token func() string
}

func (l *login) franzOptions(dial client.Dialer) []kgo.Opt {
	if l == nil {
		return []kgo.Opt{kgo.Dialer(dial)}
	}
	mechanism := scram.Auth{User: l.user, Pass: l.password}.AsSha512Mechanism()
	if l.token != nil {
		mechanism = oauth.Oauth(func(context.Context) (oauth.Auth, error) { return oauth.Auth{Token: l.token()}, nil })
	}
	return []kgo.Opt{kgo.SASL(mechanism), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		secured := tls.Client(conn, l.tls)
		if err := secured.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
		return secured, nil
	})}
}

func (l *login) natsOptions() []nats.Option {
	if l == nil {
		return nil
	}
	credentials := nats.UserInfo(l.user, l.password)
	if l.token != nil {
		credentials = nats.TokenHandler(l.token)
	}
	return []nats.Option{nats.Secure(l.tls), nats.Timeout(handshakeTimeout), credentials}
}

func (l *login) sdkOptions() []client.Option {
	if l == nil {
		return nil
	}
	credentials := client.WithPassword(l.user, l.password)
	if l.token != nil {
		credentials = client.WithToken(func(context.Context) (string, error) { return l.token(), nil })
	}
	return []client.Option{client.WithTLS(l.tls), credentials}
}

func (l *login) secureTransport(t *http.Transport) {
	if l != nil {
		t.TLSClientConfig = l.tls.Clone()
	}
}

func (l *login) secureRequest(q *http.Request) {
	if l == nil {
		return
	}
	q.URL.Scheme = "https"
	if l.token != nil {
		q.Header.Set("Authorization", "Bearer "+l.token())
	} else {
		q.SetBasicAuth(l.user, l.password)
	}
}
