package node

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/poll"
)

// identities has everything with which clients can show who they are.
type identities struct {
	*secured
	authority *certificates.Authority
	log       *logtest.Buffer
	files     certificates.Files
	trust     *tls.Config // of clients without a certificate, nil without TLS
}

// newIdentities starts a node on which NATS clients log in. The user ann has the password "secret of ann".
func newIdentities(t *testing.T, secure bool, changes ...func(*Options)) *identities {
	t.Helper()
	o, log := options(t, t.TempDir()), &logtest.Buffer{}
	o.Log = zerolog.New(log).Level(zerolog.WarnLevel)
	o.Kafka = []Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0", Protocol: auth.Plaintext},
		{Name: "SASL_PLAINTEXT", Bind: "127.0.0.1:0", Protocol: auth.SASLPlaintext}}
	o.NATS, o.NATSWebSocket = "127.0.0.1:0", "127.0.0.1:0"
	o.Static = map[string]string{
		"authorizer.mode": "on", "super.users": "User:ANONYMOUS", "sasl.oauthbearer.unsecured.tokens": "true",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required user_admin="secret of admin";`,
	}
	authority, key, err := certificates.NewAuthority("test", time.Now().Add(-12*time.Hour), 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	i := &identities{authority: authority, log: log}
	if secure {
		certificate, nodeKey, err := authority.Issue(certificates.Subject{Name: "node", Hosts: []string{"127.0.0.1"}, Node: true,
			Valid: time.Hour}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		f := certificates.InDirectory(t.TempDir())
		if err := certificates.WriteFiles(f.Certificate, certificate, f.Key, nodeKey, false); err != nil {
			t.Fatal(err)
		}
		if err := certificates.WriteFiles(f.Authorities, authority.PEM, f.Authorities+".key", key, false); err != nil {
			t.Fatal(err)
		}
		if o.TLS, err = certificates.Open(f, clock.System(), o.Log); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(o.TLS.Close)
		i.files = f
		i.trust = &tls.Config{RootCAs: x509.NewCertPool()}
		i.trust.RootCAs.AppendCertsFromPEM(authority.PEM)
	}
	for _, change := range changes {
		change(&o)
	}
	i.secured = &secured{T: t, node: start(t, o)}
	i.admin = kadm.NewClient(client(t, i.node))
	i.setPassword("ann", "secret of ann")
	return i
}

// certificate returns the login with a certificate of an authority.
func (i *identities) certificate(from *certificates.Authority, name string, at time.Time) nats.Option {
	i.Helper()
	return nats.Secure(i.clientTLS(from, name, at))
}

func (i *identities) clientTLS(from *certificates.Authority, name string, at time.Time) *tls.Config {
	i.Helper()
	certificate, key, err := from.Issue(certificates.Subject{Name: name, Valid: time.Hour}, at)
	if err != nil {
		i.Fatal(err)
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		i.Fatal(err)
	}
	config := i.trust.Clone()
	// Without this, the client would leave a certificate out that the node can't verify.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return config
}

// delegationToken returns the login with a token that belongs to the user admin.
func (i *identities) delegationToken() nats.Option {
	i.Helper()
	as := kgo.SASL(plain.Auth{User: "admin", Pass: "secret of admin"}.AsMechanism())
	admin := kadm.NewClient(client(i.T, i.node, kgo.SeedBrokers(i.node.KafkaAddrs()["SASL_PLAINTEXT"]), as))
	made, err := admin.CreateDelegationToken(i.Context(), kadm.CreateDelegationToken{})
	if err != nil {
		i.Fatal(err)
	}
	return nats.UserInfo(made.TokenID, base64.StdEncoding.EncodeToString(made.HMAC))
}

// webToken returns a JSON Web Token without a signature.
func webToken(user string, expires time.Time) string {
	claims := fmt.Sprintf(`{"sub":%q,"iat":%d,"exp":%d}`, user, expires.Add(-time.Hour).Unix(), expires.Unix())
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "."
}

// forEachListener runs a test with the listeners for TCP and WebSocket, with and without TLS.
func forEachListener(t *testing.T, f func(i *identities, connect func(nats.Option) (*nats.Conn, error))) {
	for _, secure := range []bool{false, true} {
		for _, webSocket := range []bool{false, true} {
			t.Run(fmt.Sprintf("TLS %v, WebSocket %v", secure, webSocket), func(t *testing.T) {
				t.Parallel()
				i := newIdentities(t, secure)
				address := i.node.NATSAddr()
				if webSocket {
					address = map[bool]string{false: "ws://", true: "wss://"}[secure] + i.node.WebSocketAddr()
				}
				f(i, func(login nats.Option) (*nats.Conn, error) {
					all := []nats.Option{nats.NoReconnect(), nats.Timeout(patience)}
					if secure {
						all = append(all, nats.Secure(i.trust))
					}
					return nats.Connect(address, append(all, login)...)
				})
			})
		}
	}
}

func TestNATSClientsLogInInEachWay(t *testing.T) {
	t.Parallel()
	forEachListener(t, func(i *identities, connect func(nats.Option) (*nats.Conn, error)) {
		logins := map[string]nats.Option{
			"User:ann":   nats.UserInfo("ann", "secret of ann"),
			"User:admin": i.delegationToken(),
			"User:bob":   nats.Token(webToken("bob", time.Now().Add(time.Hour))),
		}
		if i.trust != nil {
			logins["User:CN=eve"] = i.certificate(i.authority, "eve", time.Now())
		}
		for principal, login := range logins {
			conn, err := connect(login)
			if err != nil {
				i.Errorf("%s: %v", principal, err)
				continue
			}
			defer conn.Close()
			failure, answer := i.request(conn, "troupe.orders", "")
			if failure != topicRefusal || !strings.Contains(string(answer.Data), principal) {
				i.Errorf("publishing as %s without rights: got %s", principal, answer.Data)
			}
		}
	})
}

// The log says who could not log in, and why. A client learns only that it is refused.
func TestWrongNATSLoginsAreRefusedAndLogged(t *testing.T) {
	t.Parallel()
	other, _, err := certificates.NewAuthority("other", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	forEachListener(t, func(i *identities, connect func(nats.Option) (*nats.Conn, error)) {
		type wrong struct {
			login nats.Option
			cause string
		}
		logins := map[string]wrong{
			"a wrong password": {nats.UserInfo("ann", "secret guess"), "invalid user name or password"},
			"an unknown user":  {nats.UserInfo("nobody", "secret guess"), "invalid user name or password"},
			"no login":         {nats.Name("me"), "no user, token or certificate"},
			"an expired token": {nats.Token(webToken("secret", time.Now().Add(-time.Hour))), "expired"},
			"no token":         {nats.Token("secret"), "signed tokens are not accepted"},
		}
		if i.trust != nil {
			logins["a foreign certificate"] = wrong{i.certificate(other, "eve", time.Now()), "unknown authority"}
			logins["an expired certificate"] = wrong{i.certificate(i.authority, "eve", time.Now().Add(-2*time.Hour)), "expired"}
		}
		for name, w := range logins {
			i.log.Take()
			logged := ""
			poll.Until(i, name+" is logged", func() bool {
				conn, err := connect(func(o *nats.Options) error { return errors.Join(w.login(o), nats.Name(name)(o)) })
				if err == nil {
					conn.Close()
					i.Fatalf("%s: logged in", name)
				}
				logged += i.log.Take()
				return strings.Contains(logged, w.cause) && strings.Contains(logged, "127.0.0.1")
			})
			if strings.Contains(logged, "secret") {
				i.Errorf("%s: a secret is logged: %s", name, logged)
			}
		}
	})
}

func TestPlainPublishOfAUserIsCountedIfNoNodeSubscribes(t *testing.T) {
	t.Parallel()
	s := newSecured(t, "ann")
	createTopic(t, s.node, "orders", 1)
	s.allow("ann", kadm.NewACLs().Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite))
	ann := s.connect("ann")
	for _, subject := range []string{"troupe.topic.missing.p0", "troupe.missing.p40", "troupe.orders.p0"} {
		if err := ann.Publish(subject, nil); err != nil {
			t.Fatal(err)
		}
	}
	_, ack := s.request(ann, "troupe.orders.p0", "behind them")
	if lost := s.node.meter.Publishers.Read().Lost; lost != 2 || !bytes.Contains(ack.Data, []byte(`"offset":1,`)) {
		t.Errorf("got %d lost messages and then %s, want 2 and offset 1", lost, ack.Data)
	}
}
