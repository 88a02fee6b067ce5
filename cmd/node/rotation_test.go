package node

import (
	"errors"
	"io"
	"net/http"
	"os"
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

func TestRemovingACAEndsTheAccessOfItsClientsInEachProtocol(t *testing.T) {
	t.Parallel()
	i := newIdentities(t, true, func(o *Options) {
		o.Kafka = append(o.Kafka, Listener{Name: "SSL", Bind: "127.0.0.1:0", Protocol: auth.SSL},
			Listener{Name: "SASL_SSL", Bind: "127.0.0.1:0", Protocol: auth.SASLSSL})
		o.Static["listener.name.sasl_ssl.ssl.client.auth"] = "required"
		o.HTTP, o.Static["ssl.client.auth"] = "127.0.0.1:0", "required"
	})
	old, _, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	trust := func(authorities string) {
		if err := os.WriteFile(i.files.Authorities, []byte(authorities), 0o600); err != nil {
			t.Fatal(err)
		}
		i.node.RereadCertificates()
	}
	// connect returns what tells for each protocol whether the client is served.
	connect := func(ca *certificates.Authority) map[string]func() bool {
		config := i.clientTLS(ca, "ann", time.Now())
		kafka := client(t, i.node, kgo.SeedBrokers(i.node.KafkaAddrs()["SSL"]), kgo.DialTLSConfig(config), kgo.RequestRetries(0))
		sasl := client(t, i.node, kgo.SeedBrokers(i.node.KafkaAddrs()["SASL_SSL"]), kgo.DialTLSConfig(config), kgo.RequestRetries(0),
			kgo.SASL(oauth.Auth{Token: webToken("ann", time.Now().Add(time.Hour))}.AsMechanism()))
		conn, err := nats.Connect(i.node.NATSAddr(), nats.Secure(config), nats.NoReconnect(), nats.Timeout(patience))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		web := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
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
	trust(string(old.PEM) + string(i.authority.PEM))
	leaving, staying := connect(old), connect(i.authority)
	for protocol := range leaving {
		poll.Until(t, protocol+" serves the clients of both CAs", func() bool { return leaving[protocol]() && staying[protocol]() })
	}
	trust(string(i.authority.PEM))
	for protocol := range leaving {
		poll.Until(t, protocol+" rejects the client of the removed CA", func() bool { return !leaving[protocol]() })
		if !staying[protocol]() {
			t.Errorf("%s: got a failure for the client of the remaining CA, want it served", protocol)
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
