//go:build e2e

package logins

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/gateway/client"
)

// publishPause is how long a login pauses after each record, so that there are processors left for the others.
const publishPause = 400 * time.Millisecond

// goClient is a login of a Go library.
type goClient struct {
	library, login string
	// open connects. publish returns once the record is acknowledged, read calls note for each record until ctx ends or
	// there is an error.
	open func(ctx context.Context, topic string) (publish func(context.Context, string) error,
		read func(ctx context.Context, note func(string)) error, err error)
}

// start publishes until ended is closed, and reads until the end of the test.
func (g goClient) start(t *testing.T, l *ledger, ended <-chan struct{}) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	ctx, topic := t.Context(), g.library+"-"+g.login
	publish, read, err := g.open(ctx, topic)
	if err != nil {
		t.Fatalf("%s can't log in: %v", topic, err)
	}
	running.Go(func() {
		for ctx.Err() == nil {
			if err := read(ctx, func(number string) { l.note("read " + topic + " " + number) }); err != nil && ctx.Err() == nil {
				l.failed(topic, fmt.Errorf("reading: %w", err))
				time.Sleep(publishPause)
			}
		}
	})
	running.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			select {
			case <-ended:
				l.note("done " + topic)
				return
			case <-time.After(publishPause):
			}
			if err := publish(ctx, fmt.Sprint(n)); err == nil {
				l.note(fmt.Sprintf("acked %s %d", topic, n))
			} else if ctx.Err() == nil {
				l.failed(topic, fmt.Errorf("publishing: %w", err))
			}
		}
	})
}

func (c *logins) goClients() []goClient {
	var all []goClient
	for _, login := range append(kafkaLogins, "delegation") {
		all = append(all, c.franz(login), c.own("kafka", login))
	}
	for _, login := range natsLogins {
		all = append(all, c.natsGo(login), c.own("nats", login))
	}
	return all
}

func (c *logins) franz(login string) goClient {
	a := c.Access
	password := scram.Auth{User: a.User, Pass: a.Password}
	mechanism := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: a.User, Pass: a.Password}.AsMechanism(),
		"SCRAM-SHA-256": password.AsSha256Mechanism(), "SCRAM-SHA-512": password.AsSha512Mechanism(),
		"OAUTHBEARER": oauth.Auth{Token: a.Token}.AsMechanism(),
		"delegation":  scram.Auth{User: a.Delegation.ID, Pass: a.Delegation.HMAC, IsToken: true}.AsSha256Mechanism(),
	}[login]
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(a.SASL, ",")...), kgo.DialTLSConfig(c.TLS(false)), kgo.SASL(mechanism)}
	if mechanism == nil {
		options = []kgo.Opt{kgo.SeedBrokers(strings.Split(a.TLS, ",")...), kgo.DialTLSConfig(c.TLS(true))}
	}
	return goClient{"franz-go", login, func(_ context.Context, topic string) (func(context.Context, string) error,
		func(context.Context, func(string)) error, error) {
		cl, err := kgo.NewClient(append(options, kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
		if err != nil {
			return nil, nil, err
		}
		c.t.Cleanup(cl.CloseAllowingRebalance)
		return func(ctx context.Context, value string) error {
				return cl.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr()
			}, func(ctx context.Context, note func(string)) error {
				fetches := cl.PollFetches(ctx)
				fetches.EachRecord(func(r *kgo.Record) { note(string(r.Value)) })
				return fetches.Err()
			}, nil
	}}
}

// own is the project's client, over both protocols.
func (c *logins) own(protocol, login string) goClient {
	a, url := c.Access, "nats://"+c.Access.NATS
	if protocol == "kafka" {
		url = "kafka://" + a.SASL
		if login == "certificate" {
			url = "kafka://" + a.TLS
		}
	}
	options := []client.Option{client.WithTLS(c.TLS(login == "certificate"))}
	switch login {
	case "certificate":
	case "OAUTHBEARER", "token":
		options = append(options, client.WithToken(func(context.Context) (string, error) { return a.Token, nil }))
	case "delegation":
		options = append(options, client.WithDelegationToken(a.Delegation.ID, a.Delegation.HMAC))
	case "password":
		options = append(options, client.WithPassword(a.User, a.Password))
	default:
		options = append(options, client.WithPassword(a.User, a.Password), client.WithMechanism(login))
	}
	return goClient{"troupe-" + protocol, login, func(ctx context.Context, topic string) (func(context.Context, string) error,
		func(context.Context, func(string)) error, error) {
		cl, err := client.Connect(ctx, url, options...)
		if err != nil {
			return nil, nil, err
		}
		c.t.Cleanup(func() { cl.Close() })
		publisher, group := cl.Publisher(), cl.Group(topic, []string{topic})
		return func(ctx context.Context, value string) error {
				_, err := publisher.Publish(ctx, client.Message{Topic: topic, Value: []byte(value)})
				return err
			}, func(ctx context.Context, note func(string)) error {
				return group.Run(ctx, func(_ context.Context, m client.Message) error {
					note(string(m.Value))
					return nil
				})
			}, nil
	}}
}

func (c *logins) natsGo(login string) goClient {
	a := c.Access
	options := []nats.Option{nats.Secure(c.TLS(login == "certificate")), nats.MaxReconnects(-1), nats.ReconnectWait(publishPause),
		nats.Timeout(30 * time.Second)}
	switch login {
	case "token":
		options = append(options, nats.Token(a.Token))
	case "delegation":
		options = append(options, nats.UserInfo(a.Delegation.ID, a.Delegation.HMAC))
	case "password":
		options = append(options, nats.UserInfo(a.User, a.Password))
	}
	return goClient{"nats-go", login, func(_ context.Context, topic string) (func(context.Context, string) error,
		func(context.Context, func(string)) error, error) {
		nc, err := nats.Connect("nats://"+strings.ReplaceAll(a.NATS, ",", ",nats://"), options...)
		if err != nil {
			return nil, nil, err
		}
		c.t.Cleanup(nc.Close)
		next := 0
		return func(ctx context.Context, value string) error { return natsPublish(ctx, nc, topic, value) },
			func(ctx context.Context, note func(string)) error { return natsFetch(ctx, nc, topic, &next, note) }, nil
	}}
}

func natsPublish(ctx context.Context, nc *nats.Conn, topic, value string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	answer, err := nc.RequestWithContext(ctx, "troupe."+topic+".p0", []byte(value))
	if err == nil && answer.Header.Get("Troupe-Error") != "" {
		err = errors.New(string(answer.Data))
	}
	return err
}

// natsFetch reads partition 0 of a topic from an offset on, up to its end.
func natsFetch(ctx context.Context, nc *nats.Conn, topic string, next *int, note func(string)) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	inbox := nc.NewInbox()
	records, err := nc.SubscribeSync(inbox)
	if err != nil {
		return err
	}
	defer records.Unsubscribe()
	q, err := json.Marshal(map[string]int{"offset": *next, "wait_ms": 1000})
	if err != nil {
		return err
	}
	if err := nc.PublishRequest("troupe.fetch."+topic+".p0", inbox, q); err != nil {
		return err
	}
	for {
		m, err := records.NextMsgWithContext(ctx)
		switch {
		case err != nil:
			return err
		case m.Header.Get("Troupe-Error") != "":
			return errors.New(string(m.Data))
		case m.Header.Get("Troupe-Status") != "":
			return nil
		}
		note(string(m.Data))
		*next++
	}
}
