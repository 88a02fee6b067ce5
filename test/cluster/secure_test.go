package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
)

func TestClientsOfASecureClusterLogIn(t *testing.T) {
	long.Test(t)
	t.Parallel()
	const password = `a "b\`
	c := Start(t, Room(0), Users(map[string]string{"admin": password, "ann": "c"}), SuperUsers("admin"),
		Set("offsets.topic.num.partitions", "3"))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	connect := func(url, user, password string) (client.Client, error) {
		return client.Connect(ctx, url, client.WithTLS(c.TLSConfig()), client.WithPassword(user, password))
	}
	publish := func(as client.Client) error {
		_, err := as.Publisher().Publish(ctx, client.Message{Topic: "orders", Value: []byte("one")})
		return err
	}
	for _, url := range []string{"kafka://" + strings.Join(c.Bootstrap(), ","), "nats://" + c.Node(2).NATS} {
		admin, err := connect(url, "admin", password)
		if err != nil {
			t.Fatal(err)
		}
		defer admin.Close()
		if err := publish(admin); err != nil {
			t.Errorf("%s: the administrator publishes: %v", url, err)
		}
		if err := transact(ctx, admin); err != nil {
			t.Errorf("%s: the administrator processes it in a transaction: %v", url, err)
		}
		ann, err := connect(url, "ann", "c")
		if err != nil {
			t.Fatal(err)
		}
		defer ann.Close()
		if err := publish(ann); !errors.Is(err, client.ErrNotAuthorized) {
			t.Errorf("%s: a user without rights publishes: got %v, want ErrNotAuthorized", url, err)
		}
		if _, err := connect(url, "ann", "wrong"); !errors.Is(err, client.ErrLogin) {
			t.Errorf("%s: a wrong password: got %v, want ErrLogin", url, err)
		}
	}
	for password, want := range map[string]int{password: http.StatusOK, "wrong": http.StatusUnauthorized} {
		q, err := http.NewRequestWithContext(ctx, "GET", "https://"+c.Node(1).HTTP+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.SetBasicAuth("admin", password)
		a, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: c.TLSConfig(), DisableKeepAlives: true}}).Do(q)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(a.Body)
		if a.Body.Close(); err != nil {
			t.Fatal(err)
		}
		if a.StatusCode != want {
			t.Errorf("metrics with password %q: got %s, want %d", password, a.Status, want)
		}
		if got := strings.Contains(string(text), "\n"+expiryMetric+" "); got != (want == http.StatusOK) {
			t.Errorf("metrics with password %q say when the certificate expires: %v", password, got)
		}
	}
}

// transact publishes an invoice in the transaction that commits the first order.
func transact(ctx context.Context, c client.Client) error {
	ctx, done := context.WithCancel(ctx)
	defer done()
	err := client.Transact(ctx, c.Group("billing", []string{"orders"}),
		func(ctx context.Context, tx *client.Transaction, orders []client.Message) error {
			tx.PublishAsync(ctx, client.Message{Topic: "invoices", Value: orders[0].Value})
			time.AfterFunc(time.Second, done)
			return nil
		})
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func TestUsersMayDoEverythingUnlessThereAreSuperUsers(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(1), Room(0), Users(map[string]string{"ann": "secret"}))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, url := range []string{"kafka://" + c.Node(1).Kafka, "nats://" + c.Node(1).NATS} {
		ann, err := client.Connect(ctx, url, client.WithTLS(c.TLSConfig()), client.WithPassword("ann", "secret"))
		if err != nil {
			t.Fatal(err)
		}
		defer ann.Close()
		if _, err := ann.Publisher().Publish(ctx, client.Message{Topic: "orders", Value: []byte("one")}); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestClientsLogInWithACertificate(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(1), Room(0), TLS(), SuperUsers("CN=ann"), Set("ssl.client.auth", "required"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, url := range []string{"kafka://" + c.Node(1).Kafka, "nats://" + c.Node(1).NATS} {
		settings := c.TLSConfig()
		_, err := client.Connect(ctx, url, client.WithTLS(settings))
		if !errors.Is(err, client.ErrTLS) && !errors.Is(err, client.ErrLogin) {
			t.Errorf("%s: without a certificate: got %v, want a refusal", url, err)
		}
		settings.Certificates = []tls.Certificate{c.Certificate("ann")}
		ann, err := client.Connect(ctx, url, client.WithTLS(settings))
		if err != nil {
			t.Fatalf("%s: %v", url, err)
		}
		defer ann.Close()
		if _, err := ann.Publisher().Publish(ctx, client.Message{Topic: "orders", Value: []byte("one")}); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
}
