package node

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/poll"
)

// newMutualTLS starts a node whose listeners all require a certificate.
func newMutualTLS(t *testing.T) *identities {
	return newIdentities(t, true, func(o *Options) {
		o.Kafka = append(o.Kafka, Listener{Name: "SSL", Bind: "127.0.0.1:0", Protocol: auth.SSL},
			Listener{Name: "SASL_SSL", Bind: "127.0.0.1:0", Protocol: auth.SASLSSL})
		o.Static["listener.name.sasl_ssl.ssl.client.auth"] = "required"
		o.HTTP, o.Static["ssl.client.auth"] = "127.0.0.1:0", "required"
	})
}

func (i *identities) trustOnly(authorities ...[]byte) {
	if err := os.WriteFile(i.files.Authorities, slices.Concat(authorities...), 0o600); err != nil {
		i.Fatal(err)
	}
	i.node.RereadCertificates()
}

// configsFrom returns a client's TLS config for each protocol, with a certificate from a CA.
func (i *identities) configsFrom(ca *certificates.Authority) map[string]*tls.Config {
	configs := map[string]*tls.Config{}
	for _, protocol := range []string{"Kafka", "SASL", "NATS", "HTTP"} {
		configs[protocol] = i.clientTLS(ca, "ann", time.Now())
	}
	return configs
}

// connectEach returns what tells for each protocol whether a new client is served.
func (i *identities) connectEach(configs map[string]*tls.Config) map[string]func() bool {
	t := i.T
	kafka := client(t, i.node, kgo.SeedBrokers(i.node.KafkaAddrs()["SSL"]), kgo.DialTLSConfig(configs["Kafka"]), kgo.RequestRetries(0))
	sasl := client(t, i.node, kgo.SeedBrokers(i.node.KafkaAddrs()["SASL_SSL"]), kgo.DialTLSConfig(configs["SASL"]),
		kgo.RequestRetries(0), kgo.SASL(oauth.Auth{Token: webToken("ann", time.Now().Add(time.Hour))}.AsMechanism()))
	conn, err := nats.Connect(i.node.NATSAddr(), nats.Secure(configs["NATS"]), nats.NoReconnect(), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: configs["HTTP"]}}
	t.Cleanup(web.CloseIdleConnections)
	return map[string]func() bool{
		"Kafka": func() bool { return kafka.Ping(t.Context()) == nil },
		"SASL":  func() bool { return sasl.Ping(t.Context()) == nil },
		"NATS":  func() bool { return conn.FlushTimeout(patience) == nil },
		"HTTP": func() bool {
			resp, err := web.Get("https://" + i.node.HTTPAddr() + "/topics")
			if err != nil {
				return false
			}
			defer resp.Body.Close()
			_, _ = io.Copy(io.Discard, resp.Body) // so that the connection is used again
			return resp.StatusCode == http.StatusOK
		},
	}
}

func TestRemovingACAEndsTheAccessOfItsClientsInEachProtocol(t *testing.T) {
	t.Parallel()
	i := newMutualTLS(t)
	old, _, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	i.trustOnly(old.PEM, i.authority.PEM)
	leaving, staying := i.connectEach(i.configsFrom(old)), i.connectEach(i.configsFrom(i.authority))
	for protocol := range leaving {
		poll.Until(t, protocol+" serves the clients of both CAs", func() bool { return leaving[protocol]() && staying[protocol]() })
	}
	i.trustOnly(i.authority.PEM)
	for protocol := range leaving {
		poll.Until(t, protocol+" rejects the client of the removed CA", func() bool { return !leaving[protocol]() })
		if !staying[protocol]() {
			t.Errorf("%s: got a failure for the client of the remaining CA, want it served", protocol)
		}
	}
}

// crossSign returns a certificate of a CA that the node's own CA has signed. Call it before trustOnly.
func (i *identities) crossSign(ca *certificates.Authority) []byte {
	signer, err := tls.LoadX509KeyPair(i.files.Authorities, i.files.Authorities+".key")
	if err != nil {
		i.Fatal(err)
	}
	block, _ := pem.Decode(ca.PEM)
	template, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		i.Fatal(err)
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, signer.Leaf, template.PublicKey, signer.PrivateKey)
	if err != nil {
		i.Fatal(err)
	}
	return signed
}

// The first chain of the client's certificate ends at the issuing CA, which is removed. The client is still valid under the root.
func TestClientWithAnotherTrustedChainKeepsItsConnectionsAndTLSSessions(t *testing.T) {
	t.Parallel()
	t.Run("the root stays", func(t *testing.T) { removeIssuingCA(t, true) })
	t.Run("the root takes its place", func(t *testing.T) { removeIssuingCA(t, false) })
}

func removeIssuingCA(t *testing.T, hadRoot bool) {
	i := newMutualTLS(t)
	issuing, _, err := certificates.NewAuthority("issuing", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	intermediate, configs, resumed := i.crossSign(issuing), i.configsFrom(issuing), map[string]*atomic.Bool{}
	for protocol, config := range configs {
		pair, _ := config.GetClientCertificate(nil)
		pair.Certificate = append(pair.Certificate, intermediate)
		last := new(atomic.Bool)
		resumed[protocol], config.ClientSessionCache = last, tls.NewLRUClientSessionCache(0)
		config.VerifyConnection = func(s tls.ConnectionState) error {
			last.Store(s.DidResume)
			return nil
		}
	}
	if hadRoot {
		i.trustOnly(issuing.PEM, i.authority.PEM)
	} else {
		i.trustOnly(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: intermediate}))
	}
	connected := i.connectEach(configs)
	for protocol, served := range connected {
		poll.Until(t, protocol+" serves the client", served)
	}
	i.trustOnly(i.authority.PEM)
	for protocol, served := range i.connectEach(configs) {
		if got := served(); !got || !resumed[protocol].Load() {
			t.Errorf("%s: got served: %v, and resumed: %v, want a resumed session that is served", protocol, got, resumed[protocol].Load())
		}
		if !connected[protocol]() {
			t.Errorf("%s: got a failure on the earlier connection, want it served", protocol)
		}
	}
}

func TestAdministratorEndsTheDelegationTokenOfAnotherUserButDoesNotExtendIt(t *testing.T) {
	t.Parallel()
	i := newIdentities(t, false)
	as := func(user string) *kadm.Client {
		login := kgo.SASL(oauth.Auth{Token: webToken(user, time.Now().Add(time.Hour))}.AsMechanism())
		return kadm.NewClient(client(t, i.node, kgo.SeedBrokers(i.node.KafkaAddrs()["SASL_PLAINTEXT"]), login))
	}
	token, err := as("leaver").CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	if err != nil {
		t.Fatal(err)
	}
	i.allow("operator", kadm.NewACLs().Clusters().Operations(kadm.OpAlter))
	for _, c := range []struct {
		user  string
		after time.Duration
		want  error
	}{
		{"ann", -time.Millisecond, kerr.DelegationTokenOwnerMismatch},
		{"operator", 48 * time.Hour, kerr.DelegationTokenOwnerMismatch},
		{"operator", -time.Millisecond, nil},
		{"leaver", time.Hour, kerr.DelegationTokenNotFound},
	} {
		if _, got := as(c.user).ExpireDelegationToken(t.Context(), token.HMAC, c.after); !errors.Is(got, c.want) {
			t.Errorf("%s expires it after %v: got %v, want %v", c.user, c.after, got, c.want)
		}
	}
}
